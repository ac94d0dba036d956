#include "sim/features/applications/images/image_members.h"

#include <archive_entry.h>
#include <fmt/format.h>

#include <filesystem>
#include <utility>

namespace squall::images {
namespace {

constexpr std::size_t image_json_bytes_max = std::size_t{4} << 20U;
constexpr std::size_t image_listing_bytes_max = std::size_t{64} << 20U;

std::string member_name(const std::filesystem::path& name) { return ("/" / name).lexically_normal().relative_path(); }

std::string name_of_member(archive_entry* entry) {
  const char* const name = archive_entry_pathname(entry);
  return member_name(name != nullptr ? name : "");
}

// Empty unless the content starts like JSON and is small.
std::string json_text_of(const ByteSource& read) {
  std::string text{read()};
  const std::size_t start = text.find_first_not_of(" \t\r\n");
  if (start == std::string::npos || (text[start] != '{' && text[start] != '[')) return "";
  for (std::string_view block = read(); !block.empty(); block = read()) {
    if (text.append(block).size() > image_json_bytes_max) return "";
  }
  return text;
}

}  // namespace

ImageMembers::ImageMembers(std::string path) : path_{std::move(path)} {
  std::error_code ignored;
  is_directory_ = std::filesystem::is_directory(path_, ignored);
  if (is_directory_) return;
  if (!std::filesystem::is_regular_file(path_, ignored))
    throw ImageError{"there is no such file; create it with `docker save -o FILE IMAGE`"};
  list_archive();
}

void ImageMembers::list_archive() {
  ArchiveStream stream{ArchiveStream::Format::tar, path_};
  std::size_t bytes = 0;
  while (archive_entry* const entry = stream.next_entry()) {
    const std::string name = name_of_member(entry);
    Member& member = members_[name];
    if (const char* const other = archive_entry_hardlink(entry)) {
      member.link = member_name(other);
    } else if (const char* const target = archive_entry_symlink(entry)) {
      member.link = member_name(std::filesystem::path{name}.parent_path() / target);
    } else if (archive_entry_filetype(entry) == AE_IFREG) {
      member.text = json_text_of([&stream] { return stream.read(); });
    }
    bytes += sizeof member + name.size() + member.link.size() + member.text.size();
    if (bytes > image_listing_bytes_max)
      throw ImageError{"its manifests and file names exceed 64 MiB; save fewer images in one file"};
  }
}

std::string ImageMembers::target_of(const std::string& name) const {
  const std::string own = member_name(name);
  const auto found = members_.find(own);
  return found == members_.end() || found->second.link.empty() ? own : found->second.link;
}

bool ImageMembers::has(const std::string& name) const {
  std::error_code ignored;
  return is_directory_ ? std::filesystem::is_regular_file(path_ + '/' + target_of(name), ignored)
                       : members_.contains(target_of(name));
}

Json ImageMembers::json(const std::string& name) const {
  constexpr std::size_t depth_max = 32;
  std::string text;
  if (is_directory_ || !has(name)) {
    decompress(name, [&text](const ByteSource& read) { text = json_text_of(read); });
  } else {
    text = members_.at(target_of(name)).text;
  }
  auto parsed = Json::parse(text, {.depth_max = depth_max, .replace_invalid_utf8 = true});
  if (!parsed) throw ImageError{fmt::format("its file {} is not JSON of at most 4 MiB; save the image again", name)};
  return *std::move(parsed);
}

void ImageMembers::decompress(const std::string& name, const std::function<void(const ByteSource&)>& use) const {
  const auto use_content = [&use](ArchiveStream&& content) {
    static_cast<void>(content.next_entry());
    use([&content] { return content.read(); });
  };
  const std::string target = target_of(name);
  if (is_directory_ && has(name)) return use_content({ArchiveStream::Format::raw, path_ + '/' + target});
  if (!is_directory_) {
    ArchiveStream stream{ArchiveStream::Format::tar, path_};
    while (archive_entry* const entry = stream.next_entry()) {
      if (name_of_member(entry) == target) return use_content({ArchiveStream::Format::raw, [&] { return stream.read(); }});
    }
  }
  throw ImageError{fmt::format("its file {} is missing; save the image again", name)};
}

}  // namespace squall::images
