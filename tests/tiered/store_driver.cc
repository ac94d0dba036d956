// Calls an object store on the Linux runtime, for the Python tests: store_driver NAME=VALUE... < COMMANDS
//
// The arguments are store settings without their prefix. Each line of stdin is a command, and prints "ok [RESULT]" or
// "KIND MESSAGE". A command after "&" runs concurrently with the later ones, and is cancelled when the last one has ended.
//
//   upload KEY FILE          get KEY BYTES_MAX FILE     remove KEY...   abort PREFIX STARTED_BEFORE_MS (negative: before now)
//   read KEY AT BYTES FILE   list [PREFIX]              fail|abandon KEY FILE AT   (an upload whose source fails or is
//   cancelled)
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <iostream>
#include <iterator>
#include <sstream>
#include <string>
#include <vector>

#include "broker/tiered/store/object_store.h"
#include "broker/tiered/store/store_settings.h"
#include "core/runtime/linux/linux_world.h"
#include "core/runtime/task.h"

namespace squall::broker {
namespace {

using Words = std::vector<std::string>;

template <class T, class Describe>
std::string driver_reply(const StoreResult<T>& result, Describe describe) {
  if (!result) return fmt::format("{} {}", to_string(result.error().kind), result.error().message);
  return fmt::format("ok {}", describe());
}

std::string driver_save(const std::string& path, ByteView bytes) {
  std::ofstream{path, std::ios::binary} << as_text(bytes);
  return std::to_string(bytes.size());
}

std::string driver_upload(ObjectStore& store, const Words& words) {
  std::stringstream file;
  file << std::ifstream{words.at(2), std::ios::binary}.rdbuf();
  const std::string content = file.str();
  const std::uint64_t stop_at = words.front() == "upload" ? content.size() : std::stoull(words.at(3));
  const auto source = [&](MutableBytes into, std::uint64_t at) -> std::expected<void, std::string> {
    if (at >= stop_at && words.front() == "fail") return std::unexpected("the source failed");
    if (at >= stop_at) throw runtime::FiberCancelled{};
    std::ranges::copy(as_bytes(content).subspan(at, into.size()), into.begin());
    return {};
  };
  try {
    return driver_reply(store.upload(words.at(1), content.size(), source), [] { return ""; });
  } catch (const runtime::FiberCancelled&) {
    return "cancelled ";
  }
}

std::string driver_list(ObjectStore& store, const std::string& prefix) {
  std::string listed;
  StoreResult<ObjectPage> page = ObjectPage{};
  do {
    page = store.list(prefix, page->next);
    if (!page) break;
    for (const ObjectInfo& one : page->objects) listed += fmt::format("{},{},{} ", one.key, one.size, to_ms(one.modified_at));
  } while (!page->next.empty());
  return driver_reply(page, [&] { return listed; });
}

std::string driver_command(ObjectStore& store, const Words& words, WallTime now) {
  const std::string& name = words.at(0);
  if (name == "list") return driver_list(store, words.size() > 1 ? words[1] : "");
  if (name == "remove") return driver_reply(store.remove_all(Words(words.begin() + 1, words.end())), [] { return ""; });
  if (name == "get") {
    const auto bytes = store.get(words.at(1), std::stoull(words.at(2)));
    return driver_reply(bytes, [&] { return driver_save(words.at(3), *bytes); });
  }
  if (name == "read") {
    ByteBuffer bytes(std::stoull(words.at(3)));
    return driver_reply(store.read(words.at(1), std::stoull(words.at(2)), bytes),
                        [&] { return driver_save(words.at(4), bytes); });
  }
  if (name == "abort") {
    const std::int64_t ms = std::stoll(words.at(2));
    const auto count = store.abort_uploads(words.at(1), wall_time_ms(ms < 0 ? to_ms(now) + ms : ms));
    return driver_reply(count, [&] { return *count; });
  }
  return driver_upload(store, words);
}

void drive_store(const StoreSettings& settings) {
  runtime::LinuxWorld world;
  world.run([&] {
    const auto store = create_object_store(world, settings);
    std::vector<runtime::Task<void>> background;
    for (std::string line; std::getline(std::cin, line);) {
      std::istringstream stream{line.substr(line.starts_with('&') ? 1 : 0)};
      const Words words{std::istream_iterator<std::string>{stream}, {}};
      const auto run = [&store, &world, words] {
        const std::string reply = driver_command(*store, words, world.wall_now());
        std::cout << reply << std::endl;
      };
      if (line.starts_with('&')) {
        background.push_back(runtime::start_task(world, "background", run));
      } else {
        run();
      }
    }
  });
}

}  // namespace
}  // namespace squall::broker

int main(int argc, char** argv) {
  squall::broker::StoreSettingsSource source;
  const auto add = [](auto& values, const std::string& pair) {
    values.emplace(pair.substr(0, pair.find('=')), pair.substr(pair.find('=') + 1));
  };
  for (int index = 1; index < argc; ++index) add(source.properties, argv[index]);
  for (char** entry = environ; *entry != nullptr; ++entry) add(source.environment, *entry);
  source.read_file = [](const std::string& path) {
    std::ifstream file{path};
    return std::string{std::istreambuf_iterator<char>{file}, {}};
  };
  const auto settings = squall::broker::parse_store_settings(source);
  if (!settings) {
    std::cerr << settings.error() << '\n';
    return 2;
  }
  squall::broker::drive_store(*settings);
}
