#!/usr/bin/env bash
# Compiles and runs one reproducer against a directory of Kafka's jars.
# Exit code: 1 if the bug occurred, 0 if Kafka behaved correctly, 2 if the conditions could not be set up.
set -eu
here=$(dirname "$(readlink -f "$0")")
name=$(basename "${1:-none}")
if [[ $# -lt 2 || ! -f $here/$name/Reproducer.java ]]; then
  echo "usage: $0 NAME JAR_DIRECTORY [OPTION...], where NAME is a folder in $here" >&2
  exit 2
fi
if ! compgen -G "$2/kafka_2.1*.jar" >/dev/null; then
  echo "$2 has no kafka_2.1*.jar; name the libs directory of a Kafka distribution" >&2
  exit 2
fi
jars=$(readlink -f "$2")
shift 2

work=$(mktemp -d -t found-in-kafka.XXXXXX) || exit 2
if ! javac -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC -proc:none -cp "$jars/*" -d "$work/classes" \
  "$here"/*.java "$here/$name/Reproducer.java"; then
  rm -r "$work"
  exit 2
fi
# Cluster deletes the directory when it exits.
exec java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xmx256m -cp "$work/classes:$jars/*" Reproducer "$work" "$jars" "$@"
