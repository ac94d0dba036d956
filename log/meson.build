log_lib = static_library('squall_log',
  files('batch_info.cc', 'batch_scanner.cc', 'checkpoint_text.cc', 'damage.cc', 'disk_reserve.cc', 'files.cc', 'indexes.cc', 'job_scratch.cc',
        'leader_epochs.cc',
        'log_append.cc', 'log_dir.cc', 'log_error.cc', 'log_flush.cc', 'log_manager.cc', 'log_read.cc', 'log_state.cc',
        'log_truncate.cc', 'manager_damage.cc', 'manager_open.cc', 'meta_properties.cc', 'producer_snapshot.cc', 'producer_state.cc',
        'recovery.cc', 'recovery_check.cc', 'recovery_replay.cc', 'replaced_logs.cc', 'retention.cc', 'scrub.cc', 'segment.cc',
        'segment_check.cc', 'topic_partition.cc', 'transaction_check.cc', 'truncation_point.cc', 'validation.cc', 'verify.cc', 'verify_log.cc',
        'log_move.cc', 'log_move_switch.cc', 'manager_moves.cc', 'segment_relink.cc', 'space_guard.cc', 'tiering.cc', 'tiering_segments.cc',
        'online_dirs.cc', 'copy_comparison.cc', 'diverged_copies.cc'),
  files('cleaner/batch_filter.cc', 'cleaner/batch_rewrite.cc', 'cleaner/cleaner.cc', 'cleaner/offset_map.cc', 'cleaner/pass.cc',
        'cleaner/plan.cc', 'cleaner/segment_io.cc', 'cleaner/swap.cc', 'cleaner/swap_recovery.cc'),
  implicit_include_directories: false, include_directories: root, dependencies: [base, protocol, runtime, xxhash])
log = declare_dependency(link_with: log_lib, include_directories: root, dependencies: [base, protocol, runtime])
