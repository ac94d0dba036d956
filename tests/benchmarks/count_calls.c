// Preloaded into a program, counts what a request costs without a clock: allocations, copies, and the system calls of its way.
//
// LD_PRELOAD=count_calls.so COUNT_CALLS=FILE PROGRAM...: FILE holds, for each name in request_costs.py's CALLS, two 64-bit
// numbers that only grow: calls and bytes. It can be read while the program runs. Copies that the compiler has made part of the
// code are not seen: those are small.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

enum Call {
  allocate,
  copy,
  receive,
  send_message,
  send_file,
  set_option,
  write_file,
  read_file,
  wait_for_events,
  other,
  call_count
};
struct Counter {
  uint64_t calls;
  uint64_t bytes;
};

static struct Counter before_main[call_count];
static struct Counter* counters = before_main;

static void count(enum Call call, int64_t bytes) {
  __atomic_fetch_add(&counters[call].calls, 1, __ATOMIC_RELAXED);
  if (bytes > 0) __atomic_fetch_add(&counters[call].bytes, (uint64_t)bytes, __ATOMIC_RELAXED);
}

__attribute__((constructor)) static void open_counters(void) {
  const char* path = getenv("COUNT_CALLS");
  const int file = path == NULL ? -1 : open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (file < 0 || ftruncate(file, sizeof before_main) != 0) return;
  void* shared = mmap(NULL, sizeof before_main, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (shared != MAP_FAILED) counters = shared;
  close(file);
}

// ---- memory ----

void* __libc_malloc(size_t size);
void* __libc_calloc(size_t count, size_t size);
void* __libc_realloc(void* old, size_t size);

void* malloc(size_t size) {
  count(allocate, (int64_t)size);
  return __libc_malloc(size);
}
void* calloc(size_t number, size_t size) {
  count(allocate, (int64_t)(number * size));
  return __libc_calloc(number, size);
}
void* realloc(void* old, size_t size) {
  count(allocate, (int64_t)size);
  return __libc_realloc(old, size);
}

void* memcpy(void* restrict to, const void* restrict from, size_t size) {
  count(copy, (int64_t)size);
  void* at = to;
  __asm__ volatile("rep movsb" : "+D"(at), "+S"(from), "+c"(size) : : "memory");
  return to;
}
void* memmove(void* to, const void* from, size_t size) {
  const uintptr_t distance = (uintptr_t)to - (uintptr_t)from;
  if (distance >= size) return memcpy(to, from, size);
  count(copy, (int64_t)size);
  for (size_t i = size; i > 0; --i) ((volatile char*)to)[i - 1] = ((const volatile char*)from)[i - 1];
  return to;
}

// ---- system calls ----

// Defines `name`, which counts what the next definition of it returns.
#define COUNTED(result, name, parameters, arguments, call) \
  result name parameters {                                 \
    static result(*next) parameters;                       \
    if (next == NULL) next = dlsym(RTLD_NEXT, #name);      \
    const result done = next arguments;                    \
    count(call, (int64_t)done);                            \
    return done;                                           \
  }

COUNTED(ssize_t, recv, (int fd, void* into, size_t size, int flags), (fd, into, size, flags), receive)
COUNTED(ssize_t, sendmsg, (int fd, const struct msghdr* message, int flags), (fd, message, flags), send_message)
COUNTED(ssize_t, sendfile64, (int to, int from, off64_t* at, size_t size), (to, from, at, size), send_file)
COUNTED(int, setsockopt, (int fd, int level, int option, const void* value, socklen_t size), (fd, level, option, value, size),
        set_option)
COUNTED(ssize_t, pwritev64, (int fd, const struct iovec* from, int parts, off64_t at), (fd, from, parts, at), write_file)
COUNTED(ssize_t, preadv64v2, (int fd, const struct iovec* into, int parts, off64_t at, int flags), (fd, into, parts, at, flags),
        read_file)
COUNTED(int, epoll_wait, (int fd, struct epoll_event* events, int room, int wait), (fd, events, room, wait), wait_for_events)
COUNTED(int, epoll_pwait2, (int fd, struct epoll_event* events, int room, const struct timespec* wait, const sigset_t* mask),
        (fd, events, room, wait, mask), wait_for_events)

long syscall(long number, ...) {
  static long (*next)(long, ...);
  if (next == NULL) next = dlsym(RTLD_NEXT, "syscall");
  va_list list;
  va_start(list, number);
  long given[6];
  for (int i = 0; i < 6; ++i) given[i] = va_arg(list, long);
  va_end(list);
  count(other, 0);
  return next(number, given[0], given[1], given[2], given[3], given[4], given[5]);
}
