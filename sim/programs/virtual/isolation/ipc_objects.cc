#include "sim/programs/virtual/isolation/ipc_objects.h"

#include <sys/sem.h>
#include <sys/shm.h>

#include <cerrno>

#include "sim/programs/virtual/isolation/isolation.h"

namespace squall::supervisor {
namespace {

CallState get_ipc_object(Call& call, bool is_memory) {
  std::vector<IpcObject>& objects = call.machine.shared.ipc_objects;
  const key_t key = call.integer(0);
  for (std::size_t at = 0; key != IPC_PRIVATE && at < objects.size(); ++at) {
    if (objects[at].key != key || objects[at].is_memory != is_memory) continue;
    return call.returns((call[2] & IPC_CREAT) != 0 && (call[2] & IPC_EXCL) != 0 ? -EEXIST : static_cast<std::int64_t>(at));
  }
  if (key != IPC_PRIVATE && (call[2] & IPC_CREAT) == 0) return call.returns(-ENOENT);
  const auto id = static_cast<int>(call.tracee.call(call.number, {IPC_PRIVATE, call[1], call[2] | S_IRUSR}));
  if (id < 0) return call.returns(id);
  IpcObject& object = objects.emplace_back(is_memory, key, id);
  if (is_memory) {
    // Linux keeps a removed segment usable while it is attached, so none is left even if Squall is killed.
    object.lease = {shmat(id, nullptr, SHM_RDONLY), shmdt};
    shmctl(id, IPC_RMID, nullptr);
  } else {
    object.lease = {&objects, [id](void*) { semctl(id, 0, IPC_RMID); }};
  }
  return call.returns(std::ssize(objects) - 1);
}

// PostgreSQL looks for the processes of an earlier server by the number of attachments.
CallState get_memory_status(Call& call, const IpcObject& object) {
  if (call.tracee.run_call() != 0) return CallState::resumes;
  auto status = call.tracee.get<shmid_ds>(call[2]);
  if (object.lease != nullptr) {
    --status.shm_nattch;
    status.shm_perm.mode &= ACCESSPERMS;
  }
  status.shm_perm.__key = object.key;
  status.shm_atime = status.shm_dtime = status.shm_ctime = 0;
  status.shm_lpid = status.shm_cpid = call.machine.shared.ids.shown(status.shm_cpid);
  show_owner(call.process.user, status.shm_perm.uid, status.shm_perm.gid);
  call.tracee.put(call[2], status);
  return CallState::resumes;
}

}  // namespace

std::optional<CallState> translate_ipc(Call& call) {
  const bool is_memory = call.is_any(SYS_shmget, SYS_shmat, SYS_shmctl);
  call.is_free = is_memory || call.is_any(SYS_semget, SYS_semctl);
  if (!call.is_free && !call.is_any(SYS_semop, SYS_semtimedop)) return std::nullopt;
  if (call.is_any(SYS_shmget, SYS_semget)) return get_ipc_object(call, is_memory);
  std::vector<IpcObject>& objects = call.machine.shared.ipc_objects;
  const std::size_t index = call[0] & UINT32_MAX;
  if (index >= objects.size() || objects[index].is_memory != is_memory) return call.returns(-EINVAL);
  IpcObject& object = objects[index];
  call.replace(0, static_cast<Word>(object.real_id));
  if (!call.is_free) return std::nullopt;
  if (call.number == SYS_shmat) return CallState::resumes;
  const int command = call.integer(is_memory ? 1 : 2);
  if (is_memory && command == IPC_STAT) return get_memory_status(call, object);
  if (!is_memory && command == GETPID)
    return call.returns(call.machine.shared.ids.shown(static_cast<pid_t>(call.tracee.run_call())));
  if (command != IPC_RMID) return CallState::resumes;
  object.key = IPC_PRIVATE;
  object.lease.reset();
  return call.returns(0);
}

}  // namespace squall::supervisor
