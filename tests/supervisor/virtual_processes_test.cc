// Clocks, threads, signals and processes in virtual time.
#include <gmock/gmock.h>

#include <csignal>

#include "tests/supervisor/virtual_rig.h"

namespace squall::supervisor {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

TEST_F(VirtualTime, SleepsOnTheVirtualClock) {
  EXPECT_EQ(output_of("t = time.monotonic(); time.sleep(3600); print(int(time.monotonic() - t), int(time.time()))"),
            "3600 1700003600\n");
}

TEST_F(VirtualTime, ServesEveryFunctionOfTheVdso) {
  EXPECT_EQ(output_of(R"(
import ctypes
c = ctypes.CDLL(None); value = (ctypes.c_long * 2)()
time.sleep(0.5); c.gettimeofday(value, None)
print(c.time(None), value[0], value[1] // 100000, c.sched_getcpu(), os.cpu_count()))"),
            "1700000000 1700000000 5 0 2\n");
}

TEST_F(VirtualTime, OneSeedGivesOneScheduleAndTheSameRandomBytes) {
  const auto run = [](std::uint64_t seed) {
    VirtualRig fresh;
    const auto& node = fresh.python(R"(
import threading
def work(name):
    for _ in range(20): os.write(1, name)
threads = [threading.Thread(target=work, args=(name,)) for name in (b'a', b'b', b'c')]
for t in threads: t.start()
for t in threads: t.join()
open('new', 'w').close()
print(os.urandom(8), open('/dev/urandom', 'rb').read(8), hash('x'), id(threads), os.getpid(), time.time_ns(), os.stat('new'), os.times())
for name in 'sys/kernel/random/uuid self/stat self/status meminfo stat uptime cpuinfo'.split(): print(open('/proc/' + name).read())
print('done'))",
                                    seed);
    fresh.run_for();
    return node.text;
  };
  const std::string first = run(1);
  EXPECT_THAT(first, ::testing::EndsWith("done\n"));
  EXPECT_EQ(run(1), first);
  EXPECT_NE(run(2).substr(0, 60), first.substr(0, 60));
}

TEST_F(VirtualTime, BusyLoopsLetTimePass) {
  EXPECT_EQ(output_of(R"(
import select
t = time.time()
while time.time() < t + 2: pass
while time.time() < t + 4: select.select([], [], [], 0)
print(int(time.time() - t)))"),
            "4\n");
}

TEST_F(VirtualTime, ThreadsThatKeepWakingEachOtherAreSlowedUntilTheyRest) {
  EXPECT_EQ(output_of(R"(
import queue, threading
there, back = queue.SimpleQueue(), queue.SimpleQueue()
def echo():
    while True: back.put(there.get())
def is_slow(rounds):
    start = time.time()
    for _ in range(rounds): there.put(0); back.get()
    return (time.time() - start) / rounds > 100e-6
threading.Thread(target=echo, daemon=True).start()
print(is_slow(1000), any(is_slow(1000) for _ in range(15)))
time.sleep(0.1)
print(is_slow(1000)))"),
            "False True\nFalse\n");
}

TEST_F(VirtualTime, ASignalInterruptsTheMainThread) {
  const auto& node = rig.python(R"(
import signal, threading
def tick():
    while True: time.sleep(0.01)
threading.Thread(target=tick, daemon=True).start()
signal.signal(signal.SIGTERM, lambda *_: (print(int(time.time()) % 100), os._exit(7)))
time.sleep(60))");
  rig.run_for(3s);
  node.program->signal(SIGTERM);
  rig.run_for(1ms);
  EXPECT_EQ(node.text, "3\n");
  EXPECT_EQ(node.exit.value_or(Exit{}).code, 7);
}

TEST_F(VirtualTime, AStopSignalsOnlyTheFirstProcess) {
  const auto& drains = rig.start({"sh", "-c", "trap wait TERM; (sleep 2; echo done) & wait"});
  const std::string line = R"(sh -c 'trap "sleep 2; echo closed" TERM; sleep 9 & wait'; true)";
  const auto& shell_line = rig.start({"sh", "-c", line});
  const auto& wraps = rig.start({"sh", "-c", R"(echo "$0" > wrapper; exec sh wrapper)", line});
  rig.run_for(1s);
  for (const auto& node : rig.nodes) node.program->signal(SIGTERM);
  rig.run_for(3s);
  EXPECT_EQ(drains.text, "done\n");
  EXPECT_TRUE(drains.problems.empty());
  EXPECT_EQ(shell_line.text, "closed\n");
  EXPECT_EQ(wraps.text, "");
  EXPECT_EQ(wraps.exit.value_or(Exit{}).signal, SIGTERM);
  EXPECT_THAT(wraps.problems.at(0).remedy, HasSubstr("`exec`"));
}

TEST_F(VirtualTime, ACallIsRestartedOnlyWithSaRestart) {
  EXPECT_EQ(output_of(R"(
import ctypes, signal, threading
c = ctypes.CDLL(None); r, w = os.pipe(); buffer = ctypes.create_string_buffer(1); t = time.time()
signal.signal(signal.SIGALRM, lambda *_: None)
threading.Timer(10, os.write, (w, b'x')).start()
for interrupts in True, False:
    signal.siginterrupt(signal.SIGALRM, interrupts); signal.alarm(2)
    print(c.read(r, buffer, 1), int(time.time() - t)))"),
            "-1 2\n1 10\n");
}

TEST_F(VirtualTime, TimerAndSignalDescriptorsWorkWithEpoll) {
  EXPECT_EQ(output_of(R"(
import ctypes, select, signal, struct
c = ctypes.CDLL(None); t = time.time()
timer = c.timerfd_create(1, 0); c.timerfd_settime(timer, 0, struct.pack('4q', 2, 0, 2, 0), None)
time.sleep(7); print(os.read(timer, 8)[0], os.read(timer, 8)[0], int(time.time() - t)); os.close(timer)
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM]); signal.setitimer(0, 1, 1)
signals = c.signalfd(-1, struct.pack('q120x', 1 << 13), 0); e = select.epoll(); e.register(signals, select.EPOLLIN)
print(len(e.poll()), os.read(signals, 128)[0], e.poll(0), int(time.time() - t))
print(signal.sigtimedwait([14], 0.5), signal.sigtimedwait([14], 5).si_signo))"),
            "3 1 8\n1 14 [] 9\nNone 14\n");
}

TEST_F(VirtualTime, TheTimeStampCounterKeepsABlockedFaultHandler) {
  EXPECT_EQ(output_of(R"(
import ctypes, mmap, signal
code = mmap.mmap(-1, 4096, mmap.MAP_PRIVATE, 7); code.write(bytes([0x0F, 0x31, 0xC3]))
counter = ctypes.CFUNCTYPE(ctypes.c_uint)(ctypes.addressof(ctypes.c_char.from_buffer(code)))
signal.signal(11, lambda *_: print('handled')); signal.pthread_sigmask(signal.SIG_SETMASK, range(1, 32))
first = counter(); time.sleep(1); print((counter() - first) % 2**32 // 10**6)
signal.pthread_sigmask(signal.SIG_SETMASK, []); os.kill(os.getpid(), 11))"),
            "2000\nhandled\n");
}

TEST_F(VirtualTime, RunsShellScripts) {
  const auto& node = rig.start({"bash", "-c", R"(exec 2>/dev/null
timeout 5 sleep 100; echo $? $SECONDS; sleep 9 & kill -9 $!; wait $!; echo $?; head -c 1000000 /dev/zero | wc -c; yes | head -1
sleep 1000 & exit 3)"});
  rig.run_for(10s);
  EXPECT_EQ(node.text, "124 5\n137\n1000000\ny\n");
  EXPECT_EQ(node.exit.value_or(Exit{}).code, 3);
  EXPECT_EQ(output_of("print(sum(name.isdigit() for name in os.listdir('/proc')))"), "1\n");
}

TEST_F(VirtualTime, ProcessesShareSemaphoresAndLocks) {
  EXPECT_EQ(output_of(R"(
import fcntl, multiprocessing
s = multiprocessing.Semaphore(0); t = time.time()
if os.fork() == 0:
    f = open('lock', 'w'); fcntl.lockf(f, fcntl.LOCK_EX); time.sleep(5); s.release(); time.sleep(1); os._exit(4)
s.acquire(); print(int(time.time() - t))
fcntl.lockf(open('lock', 'w'), fcntl.LOCK_EX); print(int(time.time() - t), os.wait()[1] >> 8))"),
            "5\n6 4\n");
}

TEST_F(VirtualTime, AThreadedProcessCanEndInEveryWay) {
  const std::string threads = "import ctypes, threading\nthreading.Timer(9, os._exit, (5,)).start()\n";
  const auto& aborts = rig.python(threads + "os.abort()");
  const auto& kills = rig.python(threads + "os.kill(os.getpid(), 9)");
  const auto& leaves = rig.python(threads + "ctypes.CDLL(None).syscall(60, 0)");
  const auto& executes = rig.python(threads + "threading.Timer(1, os.execv, ('/bin/echo', ['echo', 'new'])).start()");
  rig.run_for();
  EXPECT_EQ(aborts.exit.value_or(Exit{}).signal, SIGABRT);
  EXPECT_EQ(kills.exit.value_or(Exit{}).signal, SIGKILL);
  EXPECT_EQ(leaves.exit.value_or(Exit{}).code, 5);
  EXPECT_EQ(executes.text, "new\n");
}

TEST_F(VirtualTime, APausedProgramStandsStill) {
  const auto& node = rig.python("time.sleep(2); print(int(time.time()) % 1000)");
  rig.run_for(1s);
  node.program->set_paused(true);
  rig.run_for(30s);
  node.program->set_clock_skew(100s);
  node.program->set_paused(false);
  rig.run_for();
  EXPECT_EQ(node.text, "131\n");
}

TEST_F(VirtualTime, AKillHitsDirectlyAfterTheOutput) {
  auto& node = rig.python("os.write(1, b'a'); open('/run/squall/b', 'w')");
  node.on_output = [&] { node.program->kill(); };
  rig.run_for();
  EXPECT_FALSE(node.exit || node.program->is_running());
  EXPECT_EQ(output_of("print(os.listdir('/run/squall'))"), "[]\n");
}

TEST_F(VirtualTime, ALongComputationTakesTimeAndIsNotKilled) {
  VirtualRig strict{{.wall_start = {}, .spin_limit = 200ms}};
  const auto& node = strict.python(R"(
import signal
signal.signal(signal.SIGALRM, lambda *_: os._exit(7)); signal.setitimer(0, 0.25); rounds = 0
while True: rounds += 1)");
  strict.run_for(1s);
  EXPECT_TRUE(node.problems.empty());
  EXPECT_EQ(node.exit.value_or(Exit{}).code, 7);
}

TEST_F(VirtualTime, NamesWhatItCannotDo) {
  const auto& queues = rig.python("import ctypes; print(ctypes.CDLL(None).msgget(0, 0))");
  rig.run_for();
  ASSERT_EQ(queues.problems.size(), 1U);
  EXPECT_THAT(queues.problems[0].what, HasSubstr("msgget"));
  EXPECT_EQ(queues.text, "-1\n");
}

TEST_F(VirtualTime, NamesACommandThatCannotStart) {
  const auto error = [&](const std::string& command, const std::string& directory) {
    const auto started = rig.add().program->start({.command = {command}, .directory = directory, .variables = {}});
    return started ? "" : started.error();
  };
  EXPECT_THAT(error("no-such-command", "/"), HasSubstr("cannot run no-such-command"));
  EXPECT_THAT(error("true", "/no/such"), HasSubstr("cannot enter the directory /no/such"));
  output_of("print('#!/no/such', file=open('/run/squall/a', 'w')); os.chmod('/run/squall/a', 0o755)");
  EXPECT_THAT(error("./a", "/run/squall"), HasSubstr("#! line"));
}

}  // namespace
}  // namespace squall::supervisor
