#!/usr/bin/env bash
# fetch_java.sh DIRECTORY: fetches Java's clients through Maven, an old one into DIRECTORY/3.7.1, the newest with Kafka's own tools into DIRECTORY/4.1.0.
set -eu
# fetch ARTIFACT VERSION: with all that it stands on.
fetch() {
  local there=$directory/$2
  if [[ -e $there/complete ]]; then return; fi
  mkdir -p "$there"
  rm -f "$there"/*.jar # an interrupted copy may be incomplete
  cat >"$there/pom.xml" <<POM
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion><groupId>squall</groupId><artifactId>java-clients</artifactId><version>1</version><packaging>pom</packaging>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>$1</artifactId><version>$2</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-nop</artifactId><version>1.7.36</version></dependency>
  </dependencies>
</project>
POM
  if mvn -B -q -U -f "$there/pom.xml" dependency:copy-dependencies -DoutputDirectory="$there" >"$there/mvn.log" 2>&1; then
    touch "$there/complete"
  else
    tail -n 20 "$there/mvn.log" >&2
    echo "Maven could not download $1 $2" >&2
    exit 1
  fi
}
mkdir -p "$1"
directory=$(cd "$1" && pwd)
fetch kafka-clients 3.7.1
fetch kafka-tools 4.1.0
