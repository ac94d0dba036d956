#!/usr/bin/env bash
# fetch_maven_example.sh DIRECTORY EXAMPLE: fills DIRECTORY/repository, so that build-jar and the example's `mvn test` work offline.
# Plugins resolve some libraries only when they run, so this builds both projects, without the programs and with no test selected.
set -eu
root=$(realpath "$(dirname "$0")/../..")
example=$root/examples/$2
mkdir -p "$1"
cd "$1"
poms() { cat "$root/tools/bindings/java/pom.xml" "$example/pom.xml"; }
if poms | cmp -s - complete; then exit 0; fi
maven() {
  if MAVEN_OPTS="${MAVEN_OPTS:-} -XX:TieredStopAtLevel=1" mvn -B -q -U "-Dmaven.repo.local=$PWD/repository" "$@" >mvn.log 2>&1; then return; fi
  tail -n 20 mvn.log >&2
  echo "Maven could not prepare $example" >&2
  exit 1
}
rm -rf complete binding example
cp -r "$root/tools/bindings/java" binding
cp -r "$example" example
version=$(sed -n '/<artifactId>squall-junit</{n;s/ *<[^>]*>//gp}' example/pom.xml)
sed -i "s/unversioned/$version/" binding/pom.xml
maven -f binding/pom.xml install
maven -f example/pom.xml test -Dgroups=download-only
rm -rf binding example repository/squall
poms >complete
