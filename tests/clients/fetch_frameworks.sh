#!/usr/bin/env bash
# fetch_frameworks.sh DIRECTORY: fetches the libraries of the Spring and Kafka Streams examples through Maven, and those of examples/go.
set -eu
for example in spring streams; do
  pom=$(dirname "$0")/../../examples/applications/$example/pom.xml
  there=$1/$example
  if cmp -s "$pom" "$there/complete"; then continue; fi
  mkdir -p "$there"
  rm -rf "$there/target" # an interrupted copy may be incomplete
  cp "$pom" "$there/pom.xml"
  if ! mvn -B -q -U -f "$there/pom.xml" dependency:copy-dependencies >"$there/mvn.log" 2>&1; then
    tail -n 20 "$there/mvn.log" >&2
    echo "Maven could not download the dependencies of examples/applications/$example" >&2
    exit 1
  fi
  cp "$pom" "$there/complete"
done
bash "$(dirname "$0")/fetch_maven_example.sh" "$1/maven" spring-boot
vendor=$(realpath "$1")/go-vendor
cd "$(dirname "$0")/../../examples/go"
go mod vendor -o "$vendor" || exit 1
