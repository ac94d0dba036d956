#include "sim/programs/virtual/isolation/image_loader.h"

#include <elf.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <climits>
#include <cstring>
#include <vector>

#include "core/runtime/linux/unique_fd.h"

namespace squall::supervisor {
namespace {

constexpr Word elf_page_bytes = 4096;
// Below the kernel's place for such a program, where the loader's heap is. The program is thus the first mapping.
constexpr Word movable_program_address = 0x5500'0000'0000;

Word elf_page_start(Word address) { return address & ~(elf_page_bytes - 1); }
Word elf_page_end(Word address) { return elf_page_start(address + elf_page_bytes - 1); }

struct ElfFile {
  runtime::UniqueFd file;
  Elf64_Ehdr header{};
  std::vector<Elf64_Phdr> segments{};  // empty if it is no 64-bit ELF file

  explicit ElfFile(const std::string& path) : file{open(path.c_str(), O_RDONLY | O_CLOEXEC)} {
    if (!read_at(0, &header, sizeof header) || std::memcmp(header.e_ident, ELFMAG, SELFMAG) != 0 ||
        header.e_ident[EI_CLASS] != ELFCLASS64 || header.e_machine != EM_X86_64 || header.e_phentsize != sizeof(Elf64_Phdr))
      return;
    segments.resize(header.e_phnum);
    if (!read_at(header.e_phoff, segments.data(), segments.size() * sizeof(Elf64_Phdr))) segments.clear();
  }

  bool read_at(Word position, void* bytes, std::size_t size) const {
    return pread(file.get(), bytes, size, static_cast<off_t>(position)) == static_cast<ssize_t>(size);
  }
};

bool map_elf_segment(Tracee& tracee, const Elf64_Phdr& segment, Word bias, Word file) {
  const Word start = bias + segment.p_vaddr;
  const Word first = elf_page_start(start);
  const Word data_end = segment.p_filesz == 0 ? first : start + segment.p_filesz;
  const Word zeros = elf_page_end(data_end);
  const Word end = elf_page_end(start + segment.p_memsz);
  const Word access = ((segment.p_flags & PF_R) != 0 ? PROT_READ : 0U) | ((segment.p_flags & PF_W) != 0 ? PROT_WRITE : 0U) |
                      ((segment.p_flags & PF_X) != 0 ? PROT_EXEC : 0U);
  const auto map = [&](Word from, Word to, Word flags, Word descriptor, Word position) {
    return from >= to ||
           tracee.inject_call(SYS_mmap, {from, to - from, access, flags | MAP_PRIVATE | MAP_FIXED, descriptor, position}) >= 0;
  };
  if (!map(first, zeros, 0, file, elf_page_start(segment.p_offset)) || !map(zeros, end, MAP_ANONYMOUS, ~Word{}, 0))
    return false;
  if (segment.p_memsz <= segment.p_filesz || (segment.p_flags & PF_W) == 0 || zeros == data_end) return true;
  const std::string padding(zeros - data_end, '\0');
  return tracee.write(data_end, padding.data(), padding.size());
}

// The stack has the number of arguments, the arguments, the variables and then these pairs, which still describe the loader.
void describe_program(const Tracee& tracee, const ElfFile& elf, Word bias, const std::string& name) {
  Word segments_at = 0;
  for (const Elf64_Phdr& one : elf.segments) {
    if (one.p_type == PT_LOAD && one.p_offset <= elf.header.e_phoff && elf.header.e_phoff < one.p_offset + one.p_filesz)
      segments_at = bias + one.p_vaddr + elf.header.e_phoff - one.p_offset;
  }
  Word at = tracee.registers().rsp;
  at += (tracee.get<Word>(at) + 2) * sizeof(Word);
  while (tracee.get<Word>(at) != 0) at += sizeof(Word);
  Word loader_at = 0;
  for (at += sizeof(Word); tracee.get<Word>(at) != AT_NULL; at += 2 * sizeof(Word)) {
    const auto [key, value] = tracee.get<std::array<Word, 2>>(at);
    const auto set = [&](Word changed) { tracee.put(at + sizeof(Word), changed); };
    // It precedes AT_BASE. A loader's table of segments is in its first page.
    if (key == AT_PHDR) loader_at = elf_page_start(value);
    if (key == AT_PHDR) set(segments_at);
    if (key == AT_PHNUM) set(elf.header.e_phnum);
    if (key == AT_BASE) set(loader_at);
    if (key == AT_ENTRY) set(bias + elf.header.e_entry);
    if (key == AT_EXECFN && name.size() <= tracee.read_text(value).value_or("").size())
      tracee.write(value, name.c_str(), name.size() + 1);
  }
}

}  // namespace

std::string elf_interpreter_of(const std::string& real_path) {
  const ElfFile elf{real_path};
  const auto found = std::ranges::find(elf.segments, Elf64_Word{PT_INTERP}, &Elf64_Phdr::p_type);
  if (found == elf.segments.end() || found->p_filesz > PATH_MAX) return "";
  std::string path(found->p_filesz, '\0');
  return elf.read_at(found->p_offset, path.data(), path.size()) ? path.substr(0, path.find('\0')) : "";
}

bool load_program(Tracee& tracee, const LoadedProgram& program) {
  const ElfFile elf{program.real};
  const Word bias = elf.header.e_type == ET_DYN ? movable_program_address : 0;
  const std::int64_t file = tracee.inject_call(SYS_open, {tracee.stage_text(program.real), O_RDONLY});
  if (file < 0 || elf.segments.empty()) return false;
  const bool is_mapped = std::ranges::all_of(elf.segments, [&](const Elf64_Phdr& one) {
    return one.p_type != PT_LOAD || map_elf_segment(tracee, one, bias, static_cast<Word>(file));
  });
  tracee.inject_call(SYS_close, {static_cast<Word>(file)});
  tracee.inject_call(SYS_prctl, {PR_SET_NAME, tracee.stage_text(program.name.substr(program.name.rfind('/') + 1))});
  describe_program(tracee, elf, bias, program.name);
  return is_mapped;
}

}  // namespace squall::supervisor
