#include "sim/serve/whole_file.h"

#include <filesystem>
#include <fstream>

namespace squall::tools {
namespace {

namespace fs = std::filesystem;

// Where the text is before it takes its name. What is no file keeps its own: a pipe, a device, a link such as /dev/stdout.
std::string part_of(const std::string& path) {
  std::error_code error;
  const auto kind = fs::symlink_status(path, error).type();
  return kind == fs::file_type::regular || kind == fs::file_type::not_found ? path + ".part" : path;
}

}  // namespace

bool can_be_written(const std::string& path) {
  std::error_code ignored;
  if (fs::is_fifo(path, ignored)) return true;  // opening and closing a pipe would end its reader's input
  const std::string part = part_of(path);
  if (!std::ofstream{part, std::ios::app}) return false;
  if (part != path) fs::remove(part, ignored);
  return true;
}

bool is_same_file(const std::string& one, const std::string& other) {
  std::error_code ignored;
  const auto whole = [&](const std::string& path) { return fs::weakly_canonical(fs::absolute(path, ignored), ignored); };
  return !one.empty() && !other.empty() &&
         (fs::equivalent(one, other, ignored) || (!whole(one).empty() && whole(one) == whole(other)));
}

bool would_overwrite(const std::string& output, const std::string& other) {
  return !output.empty() && (is_same_file(output, other) || is_same_file(part_of(output), other));
}

bool write_whole(const std::string& path, const std::string& text) {
  const std::string part = part_of(path);
  std::ofstream file{part, std::ios::binary};
  file << text;
  file.close();
  std::error_code error;
  if (part == path) return static_cast<bool>(file);
  if (file) fs::rename(part, path, error);
  if (file && !error) return true;
  fs::remove(part, error);
  return false;
}

}  // namespace squall::tools
