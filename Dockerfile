# Builds the Debian package, then installs it in a clean image. See docs/reference/install.md.
# Its user, folders and commands must stay those of tools/packaging/portable/image.py.
FROM debian:12-slim AS build
COPY . /src
# git lets the build record its commit.
RUN apt-get update && apt-get install -y --no-install-recommends git && /src/tools/packaging/build-deb --out /packages \
  && cp /src/tools/packaging/docker/* /packages

FROM debian:12-slim
COPY --from=build /packages /packages
RUN /packages/install
ENV SQUALL_KAFKA_ENV=true
ENV SQUALL_DATA_DIR=/var/lib/kafka/data
# Naming group 0 here would drop the membership of group 999.
USER 1000
WORKDIR /var/lib/squall
# A volume on /var/lib/kafka/data would hide the data of a mount on /var/lib/kafka, which works with earlier releases.
VOLUME /var/lib/squall
EXPOSE 9092/tcp
CMD ["squall-broker"]
