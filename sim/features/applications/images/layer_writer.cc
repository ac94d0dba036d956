#include "sim/features/applications/images/layer_writer.h"

#include <archive_entry.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <deque>
#include <fstream>
#include <vector>

namespace squall::images {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view whiteout_prefix = ".wh.";
constexpr std::string_view opaque_marker = ".wh..wh..opq";
constexpr int layer_links_max = 40;
constexpr auto usual_directory_mode = static_cast<fs::perms>(0755);
constexpr std::string_view image_too_large = "the image has more than 32 GiB or 1,000,000 files; build a smaller one";

[[noreturn]] void fail_to_write(const fs::path& place) {
  throw fs::filesystem_error{"write", place, {errno, std::generic_category()}};
}

// Without a leading or a final slash. It is empty for the root.
fs::path checked_entry_name(const char* text) {
  fs::path name;
  for (const fs::path& part : fs::path{text != nullptr ? text : ""}.relative_path()) {
    if (part == "..") throw ImageError{fmt::format("its entry {} has \"..\" in its path; build the image again", text)};
    if (!part.empty() && part != ".") name /= part;
  }
  return name;
}

void set_modification_time(const fs::path& place, time_t seconds) {
  const timespec time{seconds, 0};
  utimensat(AT_FDCWD, place.c_str(), std::array{time, time}.data(), AT_SYMLINK_NOFOLLOW);
}

void write_layer_file(const fs::path& place, const ByteSource& read) {
  std::ofstream file{place, std::ios::binary};
  for (std::string_view block = read(); file && !block.empty(); block = read()) file.write(block.data(), std::ssize(block));
  file.close();
  if (!file) fail_to_write(place);
}

}  // namespace

fs::path LayerWriter::directory_at(const fs::path& path) {
  std::vector<fs::path> chain{root_};
  std::deque<fs::path> rest{path.begin(), path.end()};
  for (int links = 0; !rest.empty();) {
    const fs::path name = std::move(rest.front());
    rest.pop_front();
    if (name.has_root_directory()) chain.resize(1);
    if (name == ".." && chain.size() > 1) chain.pop_back();
    if (name.empty() || name.has_root_directory() || name == "." || name == "..") continue;
    const fs::path next = chain.back() / name;
    const fs::file_status status = fs::symlink_status(next);
    if (fs::is_symlink(status) && ++links <= layer_links_max) {
      const fs::path target = fs::read_symlink(next);
      rest.insert(rest.begin(), target.begin(), target.end());
      continue;
    }
    if (!fs::exists(status)) {
      if (++entries_ > image_entries_max) throw ImageError{std::string{image_too_large}};
      fs::create_directory(next);
      fs::permissions(next, usual_directory_mode);
    } else if (!fs::is_directory(status)) {
      throw ImageError{fmt::format("its directory {} is a file or a loop of links; build the image again", path.string())};
    }
    in_layer_.insert(chain.emplace_back(next));
  }
  return chain.back();
}

fs::path LayerWriter::place_of(const fs::path& name) { return directory_at(name.parent_path()) / name.filename(); }

// A whiteout may come after entries of its own layer, which it does not hide.
// NOLINTNEXTLINE(misc-no-recursion): the length of a path limits it
void LayerWriter::remove_lower_layers(const fs::path& place) {
  if (place != root_ && !in_layer_.contains(place)) return static_cast<void>(fs::remove_all(place));
  if (!fs::is_directory(fs::symlink_status(place))) return;
  const std::vector<fs::path> children{fs::directory_iterator{place}, fs::directory_iterator{}};
  for (const fs::path& child : children) remove_lower_layers(child);
}

void LayerWriter::create_entry(ArchiveStream& stream, archive_entry* entry, const fs::path& place) {
  const mode_t type = archive_entry_filetype(entry);
  if (const char* const other = archive_entry_hardlink(entry)) {
    const fs::path source = place_of(checked_entry_name(other));
    if (const fs::file_status status = fs::symlink_status(source); !fs::exists(status) || fs::is_directory(status))
      throw ImageError{fmt::format("it has a hard link to {}, which is no file of the image; build the image again", other)};
    if (source == place) return;
    fs::remove_all(place);
    return fs::create_hard_link(source, place);
  }
  if (type != AE_IFDIR || !fs::is_directory(fs::symlink_status(place))) fs::remove_all(place);
  switch (type) {
    case AE_IFDIR: fs::create_directory(place); break;
    case AE_IFREG: write_layer_file(place, [&stream] { return stream.read(); }); break;
    case AE_IFIFO:
      if (mkfifo(place.c_str(), 0) != 0) fail_to_write(place);
      break;
    case AE_IFLNK:
      if (const char* const target = archive_entry_symlink(entry)) fs::create_symlink(target, place);
      return;
    default: return;
  }
  const mode_t of_owner = type == AE_IFDIR ? S_IRWXU : S_IRUSR | S_IWUSR;
  fs::permissions(place, static_cast<fs::perms>((archive_entry_perm(entry) & (ACCESSPERMS | S_ISVTX)) | of_owner));
  set_modification_time(place, archive_entry_mtime(entry));
}

void LayerWriter::apply_entry(ArchiveStream& stream, archive_entry* entry) {
  file_bytes_ += std::clamp<std::int64_t>(archive_entry_size(entry), 0, image_bytes_max + 1);
  if (++entries_ > image_entries_max || file_bytes_ > image_bytes_max) throw ImageError{std::string{image_too_large}};
  const fs::path name = checked_entry_name(archive_entry_pathname(entry));
  if (name.empty()) return;
  const fs::path place = place_of(name);
  const std::string last = name.filename();
  if (last == opaque_marker) return remove_lower_layers(place.parent_path());
  if (last.starts_with(whiteout_prefix)) {
    const std::string hidden = last.substr(whiteout_prefix.size());
    if (hidden.empty() || hidden == "." || hidden == "..")
      throw ImageError{fmt::format("its whiteout {} names no file; build the image again", name.string())};
    return remove_lower_layers(place.parent_path() / hidden);
  }
  in_layer_.insert(place);
  create_entry(stream, entry, place);
}

std::string LayerWriter::apply(const ByteSource& tar) {
  in_layer_.clear();
  StreamDigest digest;
  const ByteSource read = [&] {
    const std::string_view block = tar();
    stream_bytes_ += std::ssize(block);
    if (stream_bytes_ > image_bytes_max) throw ImageError{std::string{image_too_large}};
    digest.add(block);
    return block;
  };
  ArchiveStream stream{ArchiveStream::Format::tar, read};
  while (archive_entry* const entry = stream.next_entry()) apply_entry(stream, entry);
  while (!read().empty()) continue;  // the padding counts for the digest
  return digest.finish();
}

void LayerWriter::add_mount_points() {
  for (const char* const name : {"dev", "etc", "proc", "run", "sys"}) {
    if (!fs::is_directory(fs::symlink_status(root_ / name))) fs::remove(root_ / name);
    static_cast<void>(directory_at(name));
  }
  if (!fs::exists(fs::symlink_status(root_ / "tmp")))
    fs::permissions(directory_at("tmp"), fs::perms::all | fs::perms::sticky_bit);
  // Virtual time supplies their content.
  for (const char* const name : {"etc/hostname", "etc/hosts", "etc/resolv.conf"}) {
    fs::remove_all(root_ / name);
    write_layer_file(root_ / name, [] { return std::string_view{}; });
    fs::permissions(root_ / name, static_cast<fs::perms>(0644));
    set_modification_time(root_ / name, 0);
  }
}

}  // namespace squall::images
