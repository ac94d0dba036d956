foreach name : ['controller', 'fiber', 'groups', 'linux_world', 'log', 'node', 'protocol', 'sim']
  benchmark(name, executable(name + '_benchmark', files(name + '_benchmark.cc'), implicit_include_directories: false,
    dependencies: [product, benchmark, gtest, gmock]), env: test_environment, timeout: 300)
endforeach
kafka_load = executable('kafka_load',
  files('load/bare_loops.cc', 'load/batches.cc', 'load/consumer.cc', 'load/main.cc', 'load/options.cc', 'load/producer.cc', 'load/round.cc',
    'load/socket.cc', 'load/topic.cc'),
  implicit_include_directories: false, include_directories: root, dependencies: [isal, lz4, zstd, openssl, threads])
drivers += kafka_load
benchmark('request costs', python, args: files('request_costs.py'), timeout: 300, depends: [squall_broker],
  env: test_environment)
benchmark('scrub cost', python, args: [files('scrub_cost.py'), squall_broker], timeout: 300)
benchmark('metrics cost', python, args: [files('metrics_cost.py'), squall_broker], timeout: 400)
benchmark('many partitions', python, args: files('many_partitions.py') + ['--partitions', '1000', '10000'], suite: 'clusters', timeout: 900,
  depends: [squall], env: test_environment)
benchmark('sweep', python, args: files('sweep_speed.py'), timeout: 600, depends: [squall], env: test_environment)
benchmark('published failovers', python, args: files('published_failovers.py') + ['--partitions', '1000', '3000'], suite: 'clusters', timeout: 600,
  depends: [squall], env: test_environment)
# These need Apache Kafka: tests/kafka/fetch_kafka.sh build-optimised/kafka.
benchmark('brokers', python, args: files('broker_benchmark.py'), suite: 'kafka', timeout: 3600, depends: [squall_broker, kafka_load],
  env: test_environment)
benchmark('transaction rate', python, args: [files('transaction_rate.py'), squall_broker], suite: 'kafka', timeout: 600,
  env: test_environment)
benchmark('share rate', python, args: [files('share_rate.py'), squall_broker], suite: 'kafka', timeout: 600, env: test_environment)
benchmark('cluster link', python, args: [files('link.py'), squall_broker], suite: 'kafka', timeout: 600,
  env: test_environment)
foreach measure : ['rate', 'memory', 'offsets']
  benchmark('compaction ' + measure, python, args: [files('compaction.py'), squall_broker, '--measure', measure], suite: 'kafka', timeout: 900,
    env: test_environment)
endforeach
benchmark('incidents', python, args: [files('incidents.py'), '--runs', '1', '--kafka', meson.project_build_root() / 'kafka/4.4.0'],
  suite: 'kafka', timeout: 3600, depends: [squall_broker, squall], env: test_environment)
benchmark('fixture start', python, args: [files('fixture_start.py'), squall], depends: squall_broker, timeout: 300)
benchmark('serve', python, args: [files('serve_pace.py'), squall], timeout: 300)
# Needs tests/tiered/fetch_moto.sh build-optimised/moto and tests/tiered/fetch_seaweedfs.sh build-optimised/seaweedfs.
benchmark('tiered storage', python, args: files('tiered.py'), suite: 'clusters', timeout: 600, depends: [squall_broker, kafka_load],
  env: test_environment)
benchmark('virtual time', python, args: files('virtual_time.py'), timeout: 900, depends: squall, env: test_environment)
benchmark('restricted search', python, args: [files('restricted_search.py'), squall], timeout: 900)
benchmark('kafka in virtual time', python, args: [files('kafka_sim.py'), squall, meson.project_build_root() / 'kafka/4.4.0'], suite: 'kafka',
  timeout: 900)
