client_lib = static_library('squall_client',
  files('admin.cc', 'assignor.cc', 'classic_member.cc', 'cluster.cc', 'connection.cc', 'consumer.cc', 'consumer_fetcher.cc',
    'consumer_heartbeat.cc', 'consumer_member.cc', 'consumer_positions.cc', 'consumer_protocol.cc',
    'authentication.cc', 'client_properties.cc', 'sasl_login.cc', 'security.cc', 'url_source.cc', 'links.cc', 'connector.cc',
    'error.cc', 'fetch_session.cc', 'group_channel.cc', 'group_consumer.cc', 'group_member.cc', 'group_offsets.cc', 'offsets.cc',
    'partitioner.cc', 'producer.cc', 'producer_fates.cc', 'producer_keeper.cc', 'producer_sender.cc', 'producer_transactions.cc',
    'sticky_assignor.cc', 'coordinator_link.cc', 'tls_properties.cc', 'transactional_producer.cc', 'token_source.cc'),
  implicit_include_directories: false, include_directories: root, dependencies: [base, protocol, runtime])
client = declare_dependency(link_with: client_lib, include_directories: root, dependencies: [base, protocol, runtime])
