# Builds the Debian package, then installs it in a clean image. See docs/reference/install.md.
FROM debian:12-slim AS build
COPY . /src
# git lets the build record its commit.
RUN apt-get update && apt-get install -y --no-install-recommends git && /src/tools/packaging/build-deb --out /packages

FROM debian:12-slim
COPY --from=build /packages /packages
RUN apt-get update && apt-get install -y --no-install-recommends /packages/squall_*.deb && rm -rf /packages /var/lib/apt/lists/*
# A published port cannot reach a listener on the container's loopback address.
RUN sed -i 's|^listeners=.*|listeners=PLAINTEXT://0.0.0.0:9092\nadvertised.listeners=PLAINTEXT://127.0.0.1:9092|' /etc/squall/server.properties
# Same as --kafka-env.
ENV SQUALL_KAFKA_ENV=true
USER squall
WORKDIR /var/lib/squall
VOLUME /var/lib/squall
EXPOSE 9092
CMD ["squall", "run", "examples/quickstart", "--brief"]
