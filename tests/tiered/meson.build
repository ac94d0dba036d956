drivers += executable('store_driver', files('store_driver.cc'), kwargs: test_settings, dependencies: [server, headers['server']])
drivers += shared_module('faulty_mount', files('faulty_mount.cc'), kwargs: preload_settings)
