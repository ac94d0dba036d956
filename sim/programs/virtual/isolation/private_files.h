// The file system as the programs of a run see it: the host's, with copy-on-write directories. It needs no mount.
//
// A private directory has a counterpart in the run's store, a temporary directory. An entry is copied there before it changes,
// and the kernel then makes the change. The copy of a directory starts empty, and shows the entries of its original that were
// not copied. The store has one layer for the files that all programs share, and one for each machine's temporary files.
// A machine with a `Launch::root` sees that image instead of the host's files, and has all its copies in its own layer.
//
// Invariant: after `prepare` for a change, the real path of a private file is in the store.
#pragma once

#include <sys/stat.h>
#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "sim/programs/host.h"
#include "sim/programs/real/temporary_directory.h"

namespace squall::supervisor {

inline constexpr std::string_view virtual_run_directory = "/run/squall";

using FileIdentity = std::pair<dev_t, ino_t>;
// The DT_ type of each name.
using DirectoryListing = std::map<std::string, std::uint8_t>;

[[nodiscard]] bool is_within(std::string_view path, std::string_view directory);
// Whether it is in /proc, /sys or /dev, apart from /dev/shm.
[[nodiscard]] bool is_kernel_path(std::string_view path);
// Empty if there is no such symbolic link.
[[nodiscard]] std::string link_target(const std::string& link);

// The original of a copied directory.
struct OriginalDirectory {
  std::string path;
  std::set<std::string, std::less<>> copied_names{};
  runtime::UniqueFd pin{};                                   // keeps the inode number of a removed copy from being reused
  std::map<std::string, std::string, std::less<>> mounts{};  // the real paths of entries that come from elsewhere

  [[nodiscard]] std::string path_of(std::string_view name) const;
};

// The result of a lookup. It is valid until a program runs again.
struct FoundFile {
  std::string path;      // as programs see it, without links; empty for the root
  std::string real{};    // for the kernel
  std::string stored{};  // its place in the store; empty if it is not private
  mode_t type = 0;       // such as S_IFREG; 0 with an error
  int error = 0;
  FileIdentity identity{};
  std::string link{};                   // the target of a symbolic link
  std::shared_ptr<FoundFile> parent{};  // null if the lookup failed before the last name
  OriginalDirectory* original = nullptr;
  std::optional<struct stat> status{};  // not for a directory, whose lookup is cached, nor for the kernel's files

  [[nodiscard]] bool is_private() const { return !stored.empty(); }
  [[nodiscard]] bool needs_copy() const { return is_private() && real != stored; }
};
using FilePointer = std::shared_ptr<FoundFile>;

// The program that makes a lookup. The default is the supervisor, whose lookups change nothing.
struct FileUser {
  std::size_t layer = 0;
  bool is_program = false;
  pid_t process = 0;  // as programs see it
  pid_t thread = 0;
  std::function<pid_t(pid_t)> real_id{};               // for /proc
  std::function<std::string(pid_t)> loaded_program{};  // by real id: the target of /proc/ID/exe, if not the kernel's
  std::string_view root{};                             // after chroot; links and ".." do not lead out of it
};

enum class FileUse : std::uint8_t {
  look,
  open,       // for reading
  change,     // its content or attributes, or its name
  write,      // the same, and creates it if it is missing
  overwrite,  // the same, without its old content
  create,     // fails if it exists
  unlink,
  replace,  // by rename or rmdir
};

class PrivateFiles {
 public:
  // `on_copy` gets the identities of an original and its copy.
  using CopyObserver = std::function<void(const FileIdentity&, const FileIdentity&)>;
  [[nodiscard]] static std::expected<std::unique_ptr<PrivateFiles>, std::string> create(const HostOptions& options,
                                                                                        CopyObserver on_copy);

  // The supervisor may keep its own files here, under names that are not numbers. The path is short enough for a socket.
  [[nodiscard]] const std::string& store() const { return store_->path(); }
  // Call at each launch.
  [[nodiscard]] std::size_t layer_of(const std::string& host_name, const Launch& launch);
  // See the functions of `Host`.
  [[nodiscard]] std::string outer_path(std::string_view path) const { return stored_path(0, path); }
  [[nodiscard]] std::vector<std::string> outer_paths(const std::string& path);
  // The reverse, for a path from the kernel.
  [[nodiscard]] std::string shown_path(std::string real) const;
  // Whether a change to this file ends with the run.
  [[nodiscard]] bool is_private(std::string_view path) const;

  // ---- image_files.cc ----
  // Call after `layer_of` for a launch with a `root`. It creates the launch's directory.
  // A mount without a source shows the image's own directory, or an empty one. One within the run's directory is shared.
  [[nodiscard]] std::expected<void, std::string> show_image(std::size_t layer, const Launch& launch);
  [[nodiscard]] bool has_image(std::size_t layer) const { return layers_[layer].root != nullptr; }
  // The same as above, for a machine that may have an image.
  [[nodiscard]] std::string shown_path(std::size_t layer, std::string real) const;
  [[nodiscard]] bool is_private(std::size_t layer, std::string_view path) const;
  // The name of a file for `Host::inputs`. It is empty for a file of an image.
  [[nodiscard]] std::string input_path(std::size_t layer, const std::string& path, const std::string& real) const;

  // `path` is absolute. The result is never null.
  [[nodiscard]] FilePointer find(const FileUser& user, std::string path, bool follows, FileUse use = FileUse::look);
  // Copies what the use would change, and updates `file`. Returns 0 or an errno value.
  [[nodiscard]] int prepare(FoundFile& file, FileUse use);
  // Copies the entries of a prepared directory, but not what is below them. Returns false if some were too large.
  [[nodiscard]] bool copy_entries(std::size_t layer, const FoundFile& directory);
  // Copies a file or a tree that is about to be removed, as programs see it, to a new real path. Returns 0 or an errno value.
  [[nodiscard]] int copy_tree(const FileUser& user, const FoundFile& file, const std::string& to,
                              const std::function<void(const FoundFile&, const std::string&)>& on_entry);
  [[nodiscard]] DirectoryListing list(const FileUser& user, const FoundFile& directory);
  // About temporary files that became common since the last call.
  [[nodiscard]] std::vector<Problem> take_problems() { return std::exchange(problems_, {}); }

 private:
  struct Layer {
    std::string host_name;
    std::string application;
    std::string image{};
    FilePointer root{};                           // null without an image
    std::map<std::string, std::string> mounts{};  // from real paths to those in the image
  };

  PrivateFiles() = default;
  [[nodiscard]] std::string stored_path(std::size_t layer, std::string_view path) const;
  [[nodiscard]] FilePointer add_root(std::size_t layer, const std::string& path, const std::string& original);
  [[nodiscard]] FilePointer root_in(std::size_t layer, const std::string& path);
  [[nodiscard]] FilePointer child_of(const FileUser& user, const FilePointer& parent, std::string_view name, bool is_last);
  [[nodiscard]] FilePointer process_entry(const FileUser& user, const FilePointer& parent, std::string_view name);
  [[nodiscard]] std::size_t choose_layer(const FileUser& user, const std::string& entry, std::string_view rest, FileUse use);
  [[nodiscard]] bool is_common(const std::string& entry) const;
  void examine(FoundFile& file);
  [[nodiscard]] int copy_up(FoundFile& file, bool with_content);
  // image_files.cc. The errors are errno values.
  [[nodiscard]] std::string absent_directory() const;
  [[nodiscard]] std::expected<FilePointer, int> create_directories(std::size_t layer, const std::string& path);
  [[nodiscard]] int add_mount(std::size_t layer, const std::string& inside, const std::string& outside);
  // Null unless the path leads from an image to the run's other files.
  [[nodiscard]] FilePointer entry_beside_image(const FileUser& user, const std::string& path, bool is_last);

  std::unique_ptr<TemporaryDirectory> store_;
  CopyObserver on_copy_;
  std::vector<Layer> layers_{1};
  FilePointer root_;
  std::set<std::string> private_roots_;
  std::set<std::string> temporary_roots_;
  std::set<std::string> common_patterns_;
  std::map<std::string, FilePointer> roots_;                  // by stored path
  std::map<FileIdentity, OriginalDirectory> originals_;       // by the identity of the copy, which a rename keeps
  std::unordered_map<std::string, FilePointer> directories_;  // a cache, by stored path or else by path
  std::vector<Problem> problems_;
};

}  // namespace squall::supervisor
