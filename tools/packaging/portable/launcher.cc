// bin/NAME of the portable archive. It is linked statically, and replaces itself with the archive's own dynamic loader, which
// runs libexec/NAME on the archive's libraries. It sets no variable, so the programs that Squall starts keep the host's
// libraries.
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <memory>
#include <string>
#include <vector>

namespace {

constexpr int cannot_run = 127;

std::string resolved_path(const char* path) {
  const std::unique_ptr<char, decltype(&std::free)> resolved{realpath(path, nullptr), &std::free};
  return resolved ? resolved.get() : "";
}

}  // namespace

int main(int count, char** arguments) {
  const std::string self = resolved_path("/proc/self/exe");
  if (self.empty() || count < 1) {
    std::perror("Squall needs /proc to be mounted: cannot read /proc/self/exe");
    return cannot_run;
  }
  const std::string name = self.substr(self.rfind('/'));
  const std::string bin = self.substr(0, self.rfind('/'));
  const std::string root = bin.substr(0, bin.rfind('/'));

  // The loader has the program's name, which `top` and `pgrep` show. It expands $ORIGIN itself, so the path may contain a
  // colon.
  std::vector<std::string> words{root + "/lib" + name, "--library-path",        "$ORIGIN/../lib", "--argv0",
                                 arguments[0],         root + "/libexec" + name};
  std::vector<char*> command;
  command.reserve(words.size() + static_cast<std::size_t>(count));
  for (std::string& word : words) command.push_back(word.data());
  command.insert(command.end(), arguments + 1, arguments + count + 1);
  execv(command[0], command.data());

  std::perror(words[0].c_str());
  (void)std::fputs(
      "Keep the unpacked archive together, with its file modes. To put a program elsewhere, use a symbolic link.\n", stderr);
  return cannot_run;
}
