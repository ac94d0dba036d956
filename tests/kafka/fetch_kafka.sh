#!/usr/bin/env bash
# fetch_kafka.sh DIRECTORY: downloads Apache Kafka's broker and tools through Maven, each version into DIRECTORY/VERSION.
set -eu
mkdir -p "$1"
directory=$(cd "$1" && pwd)
for version in 4.4.0 3.9.1; do
  target=$directory/$version
  if [[ -e $target/complete ]]; then continue; fi
  mkdir -p "$target"
  rm -f "$target"/*.jar # an interrupted copy may be incomplete
  cat >"$target/pom.xml" <<POM
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion><groupId>squall</groupId><artifactId>apache-kafka</artifactId><version>1</version><packaging>pom</packaging>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>$version</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-tools</artifactId><version>$version</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-simple</artifactId><version>1.7.36</version></dependency>
  </dependencies>
</project>
POM
  if ! mvn -B -q -U -f "$target/pom.xml" dependency:copy-dependencies -DoutputDirectory="$target" >"$target/mvn.log" 2>&1; then
    tail -n 20 "$target/mvn.log" >&2
    echo "Maven could not download Apache Kafka $version" >&2
    exit 1
  fi
  touch "$target/complete"
done
