# Save as .github/workflows/squall.yml, and replace OWNER and COMMIT.
# Runs the regression seeds, then a five-minute sweep on each push or four hours of new seeds each night.
on: { push: {}, schedule: [{ cron: "0 1 * * *" }] }
jobs:
  sweep:
    runs-on: ubuntu-latest
    container: debian:12
    env: { SQUALL: squall/build/tools/squall, NIGHT: "${{ github.event_name == 'schedule' }}" }
    steps:
      - uses: actions/checkout@v4
        with: { repository: OWNER/squall, ref: COMMIT, path: squall }
      - uses: actions/checkout@v4
        with: { path: ours }
      - uses: actions/cache@v4
        with: { path: squall/build, key: squall-COMMIT }
      - run: find squall -path squall/build -prune -o -type f -exec touch -d 2000-01-01 {} +   # keeps the cached build valid
      - run: squall/tools/quickstart
      - if: hashFiles('ours/regressions/**/*.toml') != ''
        run: $SQUALL sweep ours/regressions --results results.db --label COMMIT --junit regressions.xml
      - if: always()
        run: |
          if $NIGHT; then seeds=$((GITHUB_RUN_NUMBER * 100000)); else seeds=1; fi
          $SQUALL sweep ours/scenarios --seeds $seeds..$((seeds + 99999)) --budget $($NIGHT && echo 4h || echo 5m) --failures 10 \
            --results results.db --label COMMIT --junit squall.xml
      - if: always()
        run: $SQUALL report results.db -o squall.html
      - uses: actions/upload-artifact@v4
        if: always()
        with: { name: squall, path: "results.db\nsquall.html\n*.xml" }
