#!/bin/sh
# /bin/nc of the image. Health checks use `nc -z HOST PORT`, an option that Debian's BusyBox lacks.
probes=false
seconds=5
host=
port=
previous=
for word; do
  case $previous:$word in
    -*w:*) seconds=$word ;;
    *:-*z*) probes=true ;;
    *:-*) ;;
    *) host=$port port=$word ;;
  esac
  previous=$word
done
if $probes; then exec busybox nc -w "$seconds" "$host" "$port" -e true; fi
exec busybox nc "$@"
