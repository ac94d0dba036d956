#include "sim/programs/virtual/spin_loop.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>
#include <xxhash.h>

#include <algorithm>
#include <array>
#include <bit>
#include <span>
#include <sstream>
#include <string>

#include "core/runtime/linux/unique_fd.h"

namespace squall::supervisor {
namespace {

StepState step_state_of(const Tracee& tracee) {
  const user_regs_struct& registers = tracee.registers();
  const std::string vectors = tracee.vector_registers();
  return {registers.rip, XXH3_64bits(&registers, sizeof registers), XXH3_64bits(vectors.data(), vectors.size())};
}

// The shortest period of the second half of the states, or 0.
std::size_t period_of(std::span<const StepState> all) {
  const std::span<const StepState> states = all.last(all.size() / 2);
  for (std::size_t period = 1; period <= states.size() / 2; ++period) {
    if (std::ranges::equal(states.first(states.size() - period), states.subspan(period))) return period;
  }
  return 0;
}

// The rotation of `round` that sorts first.
std::size_t least_rotation(std::span<const StepState> round) {
  SpinLoop twice{round.begin(), round.end()};
  twice.insert(twice.end(), round.begin(), round.end());
  const auto rotation = [&](std::size_t by) { return std::span{twice}.subspan(by, round.size()); };
  std::size_t least = 0;
  for (std::size_t by = 1; by < round.size(); ++by) {
    if (std::ranges::lexicographical_compare(rotation(by), rotation(least))) least = by;
  }
  return least;
}

// Pages that were never used are left out, because runtimes reserve far more than they use.
void add_used_pages(const Tracee& tracee, int page_map, Word begin, Word end, std::uint64_t& digest) {
  constexpr Word page_bytes = 4096;
  constexpr Word present_or_swapped = Word{3} << 62U;
  constexpr std::size_t pages_max = 256;
  std::vector<std::byte> bytes(pages_max * page_bytes);
  std::array<Word, pages_max> entries{};
  for (Word at = begin; at < end; at += bytes.size()) {
    const std::size_t count = std::min<std::size_t>(pages_max, (end - at) / page_bytes);
    if (pread(page_map, entries.data(), count * sizeof(Word), static_cast<off_t>(at / page_bytes * sizeof(Word))) <= 0)
      entries.fill(present_or_swapped);
    for (std::size_t first = 0, last = 0; first < count; first = ++last) {
      while (last < count && (entries.at(last) & present_or_swapped) != 0) ++last;
      const std::size_t size = (last - first) * page_bytes;
      if (size > 0 && tracee.read(at + first * page_bytes, bytes.data(), size))
        digest = XXH3_64bits_withSeed(bytes.data(), size, digest);
    }
  }
}

std::uint64_t writable_memory_digest(const Tracee& tracee) {
  constexpr Word mapping_bytes_max = Word{64} << 30U;  // a larger one is the shadow memory of a sanitizer
  std::uint64_t digest = 0;
  const runtime::UniqueFd page_map{open(fmt::format("/proc/{}/pagemap", tracee.id()).c_str(), O_RDONLY | O_CLOEXEC)};
  std::istringstream maps{read_whole_file(fmt::format("/proc/{}/maps", tracee.id()))};
  for (std::string line; std::getline(maps, line);) {
    std::istringstream fields{line};
    Word begin = 0;
    Word end = 0;
    char dash = 0;
    std::string rights;
    fields >> std::hex >> begin >> dash >> end >> rights;
    if (rights.contains('w') && end - begin <= mapping_bytes_max) add_used_pages(tracee, page_map.get(), begin, end, digest);
  }
  return digest;
}

// `round` has just run.
SpinLoop prove_spin_loop(const Tracee& tracee, SingleSteps& steps, std::span<const StepState> round, ProvenLoops& proven) {
  const std::size_t by = least_rotation(round);
  if (!repeats_spin_loop(tracee, steps, {round.begin(), round.begin() + static_cast<std::ptrdiff_t>(by)})) return {};
  SpinLoop loop{round.begin(), round.end()};
  std::ranges::rotate(loop, loop.begin() + static_cast<std::ptrdiff_t>(by));
  // Reading a JVM's memory takes 0.2 s, and its collector spins often. So each piece of code is checked once.
  std::vector<Word> addresses;
  addresses.reserve(loop.size());
  for (const StepState& state : loop) addresses.push_back(state.address);
  std::ranges::sort(addresses);
  const std::uint64_t digest = XXH3_64bits(addresses.data(), addresses.size() * sizeof(Word));
  if (proven.digests.contains(digest)) return loop;
  const std::uint64_t before = writable_memory_digest(tracee);
  if (!repeats_spin_loop(tracee, steps, loop) || writable_memory_digest(tracee) != before) return {};
  proven.digests.insert(digest);
  proven.addresses.insert(addresses.begin(), addresses.end());
  return loop;
}

}  // namespace

SpinLoop find_spin_loop(const Tracee& tracee, SingleSteps& steps, std::size_t steps_max, ProvenLoops& proven) {
  constexpr std::size_t steps_min = 64;
  SpinLoop states;
  while (states.size() < steps_max && steps.step()) {
    states.push_back(step_state_of(tracee));
    const std::size_t period = states.size() >= steps_min && std::has_single_bit(states.size()) ? period_of(states) : 0;
    if (period > 0) return prove_spin_loop(tracee, steps, std::span{states}.last(period), proven);
  }
  return {};
}

bool repeats_spin_loop(const Tracee& tracee, SingleSteps& steps, const SpinLoop& loop) {
  return std::ranges::all_of(loop, [&](const StepState& state) { return steps.step() && step_state_of(tracee) == state; });
}

}  // namespace squall::supervisor
