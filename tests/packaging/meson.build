test('install and package', python, args: [files('install_test.py'), meson.project_build_root(), get_option('prefix'), meson.project_version()],
  suite: 'clients', env: client_environment, timeout: 300, depends: man_pages)
test('wheel', python, args: [files('wheel_test.py'), meson.project_build_root()], suite: 'clients', env: client_environment, timeout: 600,
  depends: man_pages)
test('archive and image in a bare root', python, args: [files('bare_root_test.py'), meson.project_build_root()],
  suite: 'clients', env: client_environment, timeout: 300, depends: [man_pages, launcher])
test('build scripts', python, args: files('scripts_test.py'), suite: 'checks', timeout: 180)
test('the linters can fail', python, args: files('lint_test.py'), suite: 'checks', env: client_environment, timeout: 180)
