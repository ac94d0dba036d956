#include "sim/programs/virtual/isolation/private_files.h"

#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <fnmatch.h>
#include <sys/sendfile.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <cstdlib>
#include <filesystem>

#include "core/base/assert.h"

namespace squall::supervisor {
namespace {

constexpr std::string_view store_name = "squall-files-";
constexpr int followed_links_max = 40;

// Memory is fastest, but Docker's /dev/shm is small and forbids execution.
TemporaryDirectory::Created create_store() {
  constexpr std::size_t parent_length_max = 64;
  constexpr std::uint64_t ample_bytes = std::uint64_t{2} << 30U;
  const char* const chosen = secure_getenv("TMPDIR");
  for (const std::uint64_t needed : {ample_bytes, std::uint64_t{1}}) {
    for (const char* const candidate : {"/dev/shm", chosen != nullptr ? chosen : "", "/tmp", "/var/tmp"}) {
      std::error_code error;
      const std::string parent = std::filesystem::canonical(candidate, error);
      struct statvfs space{};
      if (error || parent.size() > parent_length_max || statvfs(candidate, &space) != 0) continue;
      if ((space.f_flag & ST_NOEXEC) != 0 || space.f_bavail * space.f_frsize < needed) continue;
      std::string path = fmt::format("{}/{}XXXXXX", parent, store_name);
      if (mkdtemp(path.data()) != nullptr) return TemporaryDirectory::adopt(std::move(path));
    }
  }
  return std::unexpected(
      "the run's files need a writable directory that allows execution; set TMPDIR to one with a short path");
}

mode_t type_at(const std::string& path) {
  struct stat status{};
  return lstat(path.c_str(), &status) == 0 ? status.st_mode & S_IFMT : 0;
}

// The state of the host's own processes: a service in the run would take it for a second instance of itself, and a JVM
// examines the files of all other JVMs when it starts.
bool is_host_state(const std::string& original) {
  if (original.starts_with("/tmp/hsperfdata_")) return true;
  return is_within(original, "/run") && std::ranges::count(original, '/') <= 3 &&
         (original.ends_with(".pid") || original.ends_with(".lock") || type_at(original) == S_IFSOCK);
}

bool may_create(FileUse use) {
  return use == FileUse::write || use == FileUse::overwrite || use == FileUse::create || use == FileUse::replace;
}

std::string literal_pattern(std::string_view text) {
  std::string pattern;
  for (const char one : text) pattern.append({'\\', one});
  return pattern;
}

void add_entries(DirectoryListing& listing, const std::string& directory, const std::function<bool(const char*)>& is_shown) {
  DIR* const stream = opendir(directory.c_str());
  if (stream == nullptr) return;
  while (const dirent* const entry = readdir(stream)) {
    if (is_shown(entry->d_name)) listing.emplace(entry->d_name, entry->d_type);
  }
  closedir(stream);
}

// Returns 0 or an errno value.
int copy_entry(const FoundFile& file, bool with_content) {
  const char* const to = file.stored.c_str();
  if (file.type == S_IFDIR) return mkdir(to, S_IRWXU) == 0 ? 0 : errno;
  if (file.type == S_IFLNK) return symlink(file.link.c_str(), to) == 0 ? 0 : errno;
  if (file.type != S_IFREG || !with_content) return mknod(to, with_content ? file.type : S_IFREG, 0) == 0 ? 0 : errno;
  const runtime::UniqueFd source{open(file.real.c_str(), O_RDONLY | O_CLOEXEC)};
  const runtime::UniqueFd sink{source ? open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : -1};
  if (!sink) return errno;
  for (ssize_t count = 0; (count = sendfile(sink.get(), source.get(), nullptr, INT_MAX)) != 0;) {
    if (count > 0 || errno == EINTR) continue;
    const int error = errno;
    unlink(to);
    return error;
  }
  return 0;
}

void copy_attributes(const std::string& to, const struct stat& status) {
  std::ignore = lchown(to.c_str(), status.st_uid, status.st_gid);  // only root can
  // The supervisor must be able to add copies to a directory.
  if (!S_ISLNK(status.st_mode)) chmod(to.c_str(), status.st_mode | (S_ISDIR(status.st_mode) && geteuid() != 0 ? S_IRWXU : 0));
  utimensat(AT_FDCWD, to.c_str(), std::array{status.st_atim, status.st_mtim}.data(), AT_SYMLINK_NOFOLLOW);
}

// The kernel fails at the same name.
FilePointer failed_lookup(const FoundFile& last, const std::string& rest, int error) {
  return std::make_shared<FoundFile>(FoundFile{.path = last.path + rest, .real = last.real + rest, .error = error});
}

}  // namespace

bool is_within(std::string_view path, std::string_view directory) {
  return path.starts_with(directory) && (path.size() == directory.size() || directory == "/" || path[directory.size()] == '/');
}

bool is_kernel_path(std::string_view path) {
  return is_within(path, "/proc") || is_within(path, "/sys") || (is_within(path, "/dev") && !is_within(path, "/dev/shm"));
}

std::string link_target(const std::string& link) {
  std::array<char, PATH_MAX> text;
  return {text.data(), static_cast<std::size_t>(std::max<ssize_t>(0, readlink(link.c_str(), text.data(), text.size())))};
}

std::expected<std::unique_ptr<PrivateFiles>, std::string> PrivateFiles::create(const HostOptions& options,
                                                                               CopyObserver on_copy) {
  auto store = create_store();
  if (!store) return std::unexpected(std::move(store.error()));
  std::unique_ptr<PrivateFiles> files{new PrivateFiles};
  files->store_ = std::move(*store);
  files->on_copy_ = std::move(on_copy);
  files->common_patterns_.insert(options.common_temporary_files.begin(), options.common_temporary_files.end());
  std::error_code error;
  std::set<std::string> wanted{"/run"};  // a parent comes first
  for (const std::string& directory : options.private_directories) wanted.insert(std::filesystem::canonical(directory, error));
  wanted.erase("");
  for (const char* const name : {"/tmp", "/var/tmp", "/dev/shm"}) {
    const std::string root = std::filesystem::weakly_canonical(name, error);
    for (const std::string& directory : wanted) {
      if (is_within(directory, root))
        files->common_patterns_.insert(literal_pattern(directory.substr(0, directory.find('/', root.size() + 1))));
    }
    if (wanted.insert(root).second) files->temporary_roots_.insert(root);
  }
  files->root_ = wanted.contains("/") ? files->add_root(0, "", "/")
                                      : std::make_shared<FoundFile>(FoundFile{.path = "", .real = "/", .type = S_IFDIR});
  for (const std::string& directory : wanted) {
    // With "/" as a working directory, the run's own directories are within another root.
    const bool is_own = directory == "/run" || directory == "/dev/shm" || files->temporary_roots_.contains(directory);
    if (files->is_private(directory) && !is_own) continue;
    if (files->is_private(directory)) std::ignore = files->prepare(*files->find({}, directory + "/..", true), FileUse::open);
    files->private_roots_.insert(directory);
    if (directory != "/") std::ignore = files->add_root(0, directory, directory);
  }
  for (const auto& [inside, outside] : options.mounts)
    std::ignore = files->add_root(0, inside, std::filesystem::absolute(outside, error));
  const std::string run_directory = files->outer_path(virtual_run_directory);
  if (mkdir(run_directory.c_str(), 0) != 0 || chmod(run_directory.c_str(), ACCESSPERMS) != 0)
    return std::unexpected(
        fmt::format("cannot create {}: {}; free some space there", run_directory, std::generic_category().message(errno)));
  return files;
}

std::string PrivateFiles::stored_path(std::size_t layer, std::string_view path) const {
  return fmt::format("{}/{}{}", store(), layer, path);
}

std::string PrivateFiles::shown_path(std::string real) const {
  if (!is_within(real, store())) return real;
  const std::size_t start = real.find('/', store().size() + 1);
  return start == std::string::npos ? "/" : real.substr(start);
}

bool PrivateFiles::is_private(std::string_view path) const {
  return std::ranges::any_of(private_roots_, std::bind_front(is_within, path)) && !is_kernel_path(path);
}

std::size_t PrivateFiles::layer_of(const std::string& host_name, const Launch& launch) {
  directories_.clear();  // a fault may have replaced the machine's directories
  if (launch.shares_temporary_files && launch.root.empty()) return 0;
  const auto layer = static_cast<std::size_t>(std::ranges::find(layers_, host_name, &Layer::host_name) - layers_.begin());
  if (layer == layers_.size()) layers_.push_back({host_name, launch.application});
  return layer;
}

FilePointer PrivateFiles::add_root(std::size_t layer, const std::string& path, const std::string& original) {
  const std::string stored = stored_path(layer, path);
  const auto root = std::make_shared<FoundFile>(FoundFile{path, stored, stored});
  std::error_code ignored;  // the lookup has the error
  std::filesystem::create_directories(stored, ignored);
  struct stat status{};
  if (stat(original.c_str(), &status) == 0) chmod(stored.c_str(), status.st_mode | S_IRWXU);
  examine(*root);
  root->original = &(originals_[root->identity] = {original});
  on_copy_({status.st_dev, status.st_ino}, root->identity);
  return roots_[stored] = root;
}

FilePointer PrivateFiles::root_in(std::size_t layer, const std::string& path) {
  const auto known = roots_.find(stored_path(layer, path));
  return known != roots_.end() ? known->second : add_root(layer, path, path);
}

void PrivateFiles::examine(FoundFile& file) {
  struct stat status{};
  file.error = lstat(file.real.c_str(), &status) == 0 ? 0 : errno;
  file.type = status.st_mode & S_IFMT;
  file.identity = {status.st_dev, status.st_ino};
  if (file.error == 0 && file.type != S_IFDIR && !is_kernel_path(file.path)) file.status = status;
  if (file.type == S_IFLNK) file.link = link_target(file.real);
  const auto original = file.type == S_IFDIR ? originals_.find(file.identity) : originals_.end();
  file.original = original == originals_.end() ? nullptr : &original->second;
}

// A database keeps its journal or its lock under a longer name, such as ledger.db-wal.
bool PrivateFiles::is_common(const std::string& entry) const {
  return std::ranges::any_of(common_patterns_, [&](const std::string& pattern) {
    return std::ranges::any_of(std::array{"", "-wal", "-shm", "-journal", ".wal", "[-.]lock"}, [&](const char* ending) {
      return fnmatch((pattern + ending).c_str(), entry.c_str(), FNM_PATHNAME) == 0;
    });
  });
}

// `entry` is directly in a temporary directory. Programs that hand over a file there keep working, because it becomes common.
std::size_t PrivateFiles::choose_layer(const FileUser& user, const std::string& entry, std::string_view rest, FileUse use) {
  if (type_at(stored_path(user.layer, entry)) != 0) return user.layer;
  const bool was_common = is_common(entry);
  if (!user.is_program) return was_common ? 0 : user.layer;
  if (was_common && type_at(stored_path(0, entry)) != 0) return 0;
  std::vector<std::size_t> owners;
  for (std::size_t other = 1; other < layers_.size(); ++other) {
    const bool takes_any = user.layer == 0 || was_common;
    if (has_image(other) || (!takes_any && layers_[other].application == layers_[user.layer].application)) continue;
    const mode_t type = type_at(stored_path(other, entry).append(takes_any ? "" : rest));
    if (type == 0) continue;
    if (takes_any || use == FileUse::open || (use <= FileUse::change && type != S_IFDIR)) {
      owners.push_back(other);
    } else if (use != FileUse::unlink) {
      problems_.push_back(
          {Problem::Kind::outside_file,
           fmt::format("it does not see the {} of {}, because each replica has its own", entry, layers_[other].application),
           "if they must share it, move it to $SQUALL_SHARED, or create it in `setup`"});
    }
  }
  if (owners.empty() && (user.layer != 0 || use <= FileUse::open || use == FileUse::unlink)) return was_common ? 0 : user.layer;
  common_patterns_.insert(literal_pattern(entry));
  if (owners.empty()) return 0;
  rename(stored_path(owners.front(), entry).c_str(), stored_path(0, entry).c_str());
  const std::size_t slash = entry.rfind('/');
  root_in(0, entry.substr(0, slash))->original->copied_names.insert(entry.substr(slash + 1));
  directories_.clear();
  if (owners.size() > 1 || (user.layer != 0 && !was_common)) {
    problems_.push_back(
        {Problem::Kind::outside_file,
         fmt::format("it used {} of {}, {}", entry, layers_[owners.front()].host_name,
                     owners.size() > 1 ? "but other replicas have their own" : "which another machine could not see"),
         "keep common files in $SQUALL_SHARED, and a replica's own in $SQUALL_SCRATCH"});
  }
  return 0;
}

FilePointer PrivateFiles::process_entry(const FileUser& user, const FilePointer& parent, std::string_view name) {
  const bool is_id = (parent->path == "/proc" || parent->path.ends_with("/task")) && !name.starts_with('0') &&
                     name.find_first_not_of("0123456789") == std::string_view::npos && user.real_id;
  const std::string real_name = is_id ? std::to_string(user.real_id(std::atoi(std::string{name}.c_str()))) : std::string{name};
  auto file = std::make_shared<FoundFile>(
      FoundFile{.path = fmt::format("{}/{}", parent->path, name), .real = parent->real + '/' + real_name, .parent = parent});
  examine(*file);
  file->link = shown_path(user.layer, std::move(file->link));
  if (name == "exe" && user.loaded_program) {
    const std::string program = user.loaded_program(std::atoi(parent->real.substr(parent->real.rfind('/') + 1).c_str()));
    if (!program.empty()) file->link = program;
  }
  if (file->path == "/proc/self") file->link = std::to_string(user.process);
  if (file->path == "/proc/thread-self") file->link = fmt::format("{}/task/{}", user.process, user.thread);
  return file;
}

FilePointer PrivateFiles::child_of(const FileUser& user, const FilePointer& parent, std::string_view name, bool is_last) {
  if (is_within(parent->path, "/proc")) return process_entry(user, parent, name);
  const auto below = [name](const std::string& directory) { return (directory + (directory == "/" ? "" : "/")).append(name); };
  std::string path = below(parent->path);
  if (has_image(user.layer)) {
    if (FilePointer entry = entry_beside_image(user, path, is_last)) return entry;
  } else if (private_roots_.contains(path)) {
    return root_in(temporary_roots_.contains(path) ? user.layer : 0, path);
  }
  std::string stored = parent->is_private() && !is_kernel_path(path) ? below(parent->stored) : "";
  // The supervisor's user and other processes may have removed a directory.
  const auto known = directories_.find(stored.empty() ? path : stored);
  if (known != directories_.end()) {
    if (!is_last || known->second->needs_copy() || type_at(known->second->real) == S_IFDIR) return known->second;
    directories_.clear();
  }
  std::string real = stored.empty() ? path : below(parent->real);
  auto file = std::make_shared<FoundFile>(
      FoundFile{.path = std::move(path), .real = std::move(real), .stored = std::move(stored), .parent = parent});
  examine(*file);
  if (file->error == ENOENT && parent->original != nullptr && !parent->original->copied_names.contains(name)) {
    file->real = parent->original->path_of(name);
    examine(*file);
  }
  if (file->needs_copy() && !has_image(user.layer) && is_host_state(file->real)) {
    file->error = ENOENT;
    file->type = 0;
    file->status.reset();
  }
  if (file->error != 0 && file->is_private()) file->real = file->stored;
  if (file->type == S_IFDIR) directories_[file->is_private() ? file->stored : file->path] = file;
  return file;
}

FilePointer PrivateFiles::find(const FileUser& user, std::string path, bool follows, FileUse use) {
  const bool is_in_image = has_image(user.layer);
  // /proc/self/maps has real paths.
  path = shown_path(is_in_image && is_within(path, layers_[user.layer].image) ? user.layer : 0, path);
  std::vector<FilePointer> chain{is_in_image ? layers_[user.layer].root : root_};
  int links = 0;
  for (std::size_t at = 0; (at = path.find_first_not_of('/', at)) != std::string::npos;) {
    const std::string_view name = std::string_view{path}.substr(at, path.find('/', at) - at);
    at += name.size();
    if (name == ".." && chain.size() > 1 && chain.back()->path != user.root) chain.pop_back();
    if (name == ".." || name == ".") continue;
    const bool is_last = path.find_first_not_of('/', at) == std::string::npos;
    FilePointer parent = chain.back();
    if (!is_in_image && temporary_roots_.contains(parent->path))
      parent = root_in(choose_layer(user, fmt::format("{}/{}", parent->path, name), path.substr(at), use), parent->path);
    const FilePointer file = child_of(user, parent, name, is_last);
    // Only the kernel can follow a link in /proc to a pipe or a deleted file.
    const bool has_no_path = file->type == S_IFLNK && is_within(file->path, "/proc") &&
                             (file->link.empty() || file->link.ends_with(" (deleted)") ||
                              (file->link.contains(':') && !file->link.starts_with('/')));
    if (file->type == S_IFLNK && (follows || !is_last) && !has_no_path) {
      if (++links > followed_links_max) return failed_lookup({}, "", ELOOP);
      if (file->link.starts_with('/')) chain.resize(1);
      path = std::string{file->link.starts_with('/') ? user.root : ""} + file->link + path.substr(std::exchange(at, 0));
    } else if (is_last || file->type == S_IFDIR) {
      chain.push_back(file);
    } else {
      return failed_lookup(*file, path.substr(at), file->error != 0 ? file->error : ENOTDIR);
    }
  }
  return chain.back();
}

int PrivateFiles::copy_up(FoundFile& file, bool with_content) {
  if (!file.needs_copy()) return 0;
  if (const int error = copy_up(*file.parent, true)) return error;
  SQUALL_ASSERT(file.parent->original != nullptr, "a file without a copy is in an original directory");
  struct stat status{};
  if (lstat(file.real.c_str(), &status) != 0) return errno;
  const int error = copy_entry(file, with_content);
  if (error != 0 && error != EEXIST) return error;
  const std::string original = std::exchange(file.real, file.stored);
  examine(file);
  if (error == EEXIST) return 0;  // for the other path of the same call
  if (is_within(file.path, "/run"))
    status.st_uid = geteuid();  // a `Launch::user` must be able to write to its service's folder
  copy_attributes(file.stored, status);
  file.status.reset();
  file.parent->original->copied_names.insert(file.path.substr(file.path.rfind('/') + 1));
  if (file.type == S_IFDIR) file.original = &(originals_[file.identity] = {original});
  on_copy_({status.st_dev, status.st_ino}, file.identity);
  return 0;
}

int PrivateFiles::prepare(FoundFile& file, FileUse use) {
  if (use == FileUse::look) return 0;
  if (file.type == S_IFDIR && (use == FileUse::change || use == FileUse::replace)) directories_.clear();
  if (!file.is_private()) return 0;
  if (file.error != 0)
    return file.error != ENOENT ? file.error : may_create(use) && file.parent != nullptr ? copy_up(*file.parent, true) : 0;
  if (use == FileUse::create) return file.needs_copy() ? EEXIST : 0;
  // An open directory must follow a rename, and a named pipe must not lead out of the run.
  if (use == FileUse::open && file.type != S_IFDIR && file.type != S_IFIFO) return 0;
  const bool drops_content =
      use == FileUse::unlink || (use == FileUse::overwrite && file.type == S_IFREG && access(file.real.c_str(), W_OK) == 0);
  if (const int error = copy_up(file, !drops_content)) return error;
  SQUALL_ASSERT(is_within(file.real, store()), "a change does not reach the original");
  if (use != FileUse::replace || file.original == nullptr) return 0;
  if (file.parent == nullptr) return EBUSY;
  file.original->pin.reset(open(file.real.c_str(), O_PATH | O_CLOEXEC));
  return list({}, file).size() > 2 ? ENOTEMPTY : 0;
}

bool PrivateFiles::copy_entries(std::size_t layer, const FoundFile& directory) {
  constexpr std::int64_t bytes_max = std::int64_t{64} << 20U;
  if (directory.original == nullptr) return true;
  const FileUser user{.layer = layer};
  std::int64_t bytes = 0;
  bool is_complete = true;
  for (const auto& [name, type] : list(user, directory)) {
    if (name == "." || name == "..") continue;
    const FilePointer entry = find(user, directory.path + '/' + name, false);
    if (entry->error != 0 || !entry->needs_copy()) continue;
    const std::int64_t size = entry->status ? entry->status->st_size : 0;
    if (bytes + size <= bytes_max && copy_up(*entry, true) == 0) {
      bytes += size;
    } else {
      is_complete = false;
    }
  }
  return is_complete;
}

int PrivateFiles::copy_tree(const FileUser& user, const FoundFile& file, const std::string& to,
                            const std::function<void(const FoundFile&, const std::string&)>& on_entry) {
  struct stat status{};
  if (lstat(file.real.c_str(), &status) != 0) return errno;
  FoundFile copied = file;
  copied.stored = to;
  if (const int error = copy_entry(copied, true)) return error;
  for (const auto& [name, type] : file.type == S_IFDIR ? list(user, file) : DirectoryListing{}) {
    if (name == "." || name == "..") continue;
    if (const int error = copy_tree(user, *find(user, file.path + '/' + name, false), fmt::format("{}/{}", to, name), on_entry))
      return error;
  }
  if (file.original != nullptr) file.original->pin.reset(open(file.real.c_str(), O_PATH | O_CLOEXEC));
  copy_attributes(to, status);
  on_entry(file, to);
  if (file.type == S_IFDIR) directories_.clear();
  return 0;
}

DirectoryListing PrivateFiles::list(const FileUser& user, const FoundFile& directory) {
  DirectoryListing listing;
  const auto all = [](const char*) { return true; };
  const bool is_temporary = !has_image(user.layer) && temporary_roots_.contains(directory.path);
  const auto is_shared = [&](const char* name) { return is_temporary && is_common(directory.path + '/' + name); };
  add_entries(listing, directory.real, all);
  if (is_temporary) add_entries(listing, stored_path(0, directory.path), is_shared);
  for (std::size_t other = 1; is_temporary && user.layer == 0 && other < layers_.size(); ++other) {
    if (!has_image(other)) add_entries(listing, stored_path(other, directory.path), all);
  }
  if (directory.original == nullptr) return listing;
  for (const auto& [name, real] : directory.original->mounts) {
    if (!directory.original->copied_names.contains(name)) listing.emplace(name, IFTODT(type_at(real)));
  }
  add_entries(listing, directory.original->path, [&](const char* text) {
    const std::string_view name = text;
    const OriginalDirectory* const original = is_shared(text) ? root_in(0, directory.path)->original : directory.original;
    return !original->copied_names.contains(name) && !name.starts_with(store_name) &&
           !is_host_state(original->path + '/' + text);
  });
  return listing;
}

std::vector<std::string> PrivateFiles::outer_paths(const std::string& path) {
  std::vector<std::string> paths;
  std::string unchanged;
  const auto add = [&paths](const std::string& one) {
    if (std::ranges::count(paths, one) == 0) paths.push_back(one);
  };
  for (std::size_t layer = 0; layer < layers_.size(); ++layer) {
    const FilePointer file = find({.layer = layer}, path, true);
    if (file->original != nullptr && file->original->path != absent_directory()) add(file->original->path);
    if (file->needs_copy() && file->type != S_IFDIR) {
      unchanged = file->real;
    } else if (file->error == 0) {
      add(file->real);
    }
  }
  if (paths.empty() && !unchanged.empty()) add(unchanged);
  return paths;
}

}  // namespace squall::supervisor
