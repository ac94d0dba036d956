protocol_schemas = []
foreach name : [
  'acls', 'cluster', 'configs', 'consumer_groups', 'consumer_protocol', 'control_records', 'controller', 'fetch',
  'group_admin', 'group_offsets', 'group_records', 'groups', 'headers', 'local_files', 'log_dirs', 'metadata_records',
  'offsets', 'principal', 'produce', 'quorum', 'quotas', 'remote_log_records', 'sasl', 'security', 'share_group_state',
  'share_groups', 'share_records', 'streams_groups', 'telemetry', 'topics', 'transaction_records', 'transactions', 'zookeeper']
  protocol_schemas += files('..' / 'schemas' / name + '.schema')
endforeach
protocol_generator = [python, '-B', files('../generate.py')]
protocol_generator_parts = files('../emit.py', '../generate.py', '../schema.py')

protocol_messages = custom_target('protocol_messages',
  command: protocol_generator + ['--out', '@OUTDIR@', protocol_schemas],
  output: run_command(protocol_generator + ['--list', protocol_schemas], check: true).stdout().strip().split('\n'),
  depend_files: protocol_schemas + protocol_generator_parts)

# Remove a schema from `unused` when the programs start to use one of its messages; until then they fail to link.
unused = ['any_request', 'local_files', 'streams_groups', 'telemetry']
hot = ['cluster', 'fetch', 'headers', 'produce']
cold = ['acls', 'configs', 'consumer_protocol', 'control_records', 'group_admin', 'group_records', 'log_dirs', 'principal', 'quotas', 'remote_log_records',
  'sasl', 'security', 'topics', 'transaction_records', 'transactions']
protocol_headers = []
hot_codecs = []
cold_codecs = []
other_codecs = []
unused_codecs = []
foreach output : protocol_messages.to_list()
  name = output.full_path().split('/')[-1].split('.')
  if name[1] != 'cc'
    protocol_headers += output
  elif name[0] in hot
    hot_codecs += output
  elif name[0] in cold
    cold_codecs += output
  elif name[0] in unused
    unused_codecs += output
  else
    other_codecs += output
  endif
endforeach
