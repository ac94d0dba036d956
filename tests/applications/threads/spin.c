// spin MODE: loops that make no system call.
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static volatile int flag;
static volatile double step;

static void* set_flag_later(void* unused) {
  usleep(300000);
  pthread_mutex_lock(&lock);
  flag = 1;
  step = 1;
  pthread_mutex_unlock(&lock);
  return unused;
}

static void set_flag(int number) { flag = number; }

static long long nanoseconds(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000000000LL + now.tv_nsec;
}

__attribute__((noinline)) void wait_for_flag(void) {
  while (!flag) __builtin_ia32_pause();
}

int main(int count, char** words) {
  const char* mode = count > 1 ? words[1] : "";
  const long long start = nanoseconds();
  pthread_t other;
  sigset_t signals;
  sigfillset(&signals);
  (void)signal(SIGALRM, set_flag);
  if (strcmp(mode, "masked") == 0) pthread_sigmask(SIG_BLOCK, &signals, NULL);
  if (strcmp(mode, "signal") == 0) ualarm(300000, 0);
  if (strcmp(mode, "signal") != 0 && strcmp(mode, "endless") != 0) pthread_create(&other, NULL, set_flag_later, NULL);
  if (strcmp(mode, "memory") == 0) {
    // Only the memory shows its progress: the flags repeat, and no register changes.
    static long left = 600000000;
    __asm__ volatile("1: subq $2, %0; jnz 1b" : "+m"(left));
  } else if (strcmp(mode, "float") == 0) {
    for (double sum = 0; sum < 4e8;) __asm__ volatile("addsd %1, %0" : "+x"(sum) : "x"(1.0));
  } else if (strcmp(mode, "long") == 0) {
    // Each instruction waits for the one before, so this takes over 10 s on any processor.
    for (double sum = 0; sum < 1.2e10;) __asm__ volatile("addsd %1, %0; mulsd %1, %0" : "+x"(sum) : "x"(1.0));
  } else if (strcmp(mode, "sum") == 0) {
    // The same code first waits, and then computes.
    for (double sum = 0; sum < 1e8;) sum += step;
  } else if (strcmp(mode, "lock") == 0) {
    for (int is_set = 0; !is_set;) {
      pthread_mutex_lock(&lock);
      is_set = flag;
      pthread_mutex_unlock(&lock);
    }
  } else if (strcmp(mode, "cpuid") == 0) {
    for (unsigned leaf = 0; !flag; leaf = 0) __asm__ volatile("cpuid" : "+a"(leaf) : : "ebx", "ecx", "edx");
  } else if (strcmp(mode, "counting") == 0) {
    for (volatile long rounds = 0; !flag;) ++rounds;
  } else {
    wait_for_flag();
  }
  pthread_sigmask(SIG_BLOCK, NULL, &signals);
  printf("%lld %d\n", nanoseconds() - start, sigismember(&signals, SIGTRAP));
  return EXIT_SUCCESS;
}
