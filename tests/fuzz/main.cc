// Chooses a fuzz target. libFuzzer has main(), and leaves flags with two dashes to us.
//
//   fuzz --list                                prints the names of the targets
//   fuzz --target=NAME --prepare=DIRECTORY     writes the target's seeds to DIRECTORY/corpus, and DIRECTORY/words
//   fuzz --target=NAME [FLAGS] CORPUS | FILE   fuzzes, or checks one input again
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <span>
#include <sstream>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/base/invariant.h"
#include "tests/fuzz/target.h"

namespace fila::fuzz {
namespace {

namespace fs = std::filesystem;

void (*chosen_check)(std::string_view) = nullptr;

// A directory that is removed at exit.
struct Scratch {
  Scratch() { FILA_INVARIANT(mkdtemp(path.data()) != nullptr, "there is room for temporary files"); }
  ~Scratch() { fs::remove_all(path); }

  std::string path = fs::temp_directory_path() / "fila-fuzz-XXXXXX";
};

void Prepare(const Target& target, const std::string& directory) {
  fs::create_directories(directory + "/corpus");
  int number = 0;
  for (const std::string& seed : target.seeds) WriteFile(absl::StrCat(directory, "/corpus/seed-", ++number), seed);
  std::string words = "# A dictionary for libFuzzer.\n";
  for (const std::string& word : target.words) {
    words += '"';
    for (const char& byte : word) absl::StrAppend(&words, "\\x", absl::BytesToHexString({&byte, 1}));
    words += "\"\n";
  }
  WriteFile(directory + "/words", words);
}

// Returns false if there is nothing to fuzz, because the flags asked for something else.
bool Choose(std::span<char*> arguments) {
  const auto flag = [arguments](std::string_view prefix) -> const char* {
    for (const char* argument : arguments) {
      if (std::string_view(argument).starts_with(prefix)) return argument + prefix.size();
    }
    return nullptr;
  };
  const char* const name = flag("--target=");
  for (const auto make : {ClientHelloTarget, LegacyLineTarget, HttpTarget, EnqueueTarget, CronTarget, SettingsTarget,
                          AuthFileTarget, JournalTarget, SnapshotTarget}) {
    const Target target = make();
    if (flag("--list") != nullptr) std::cout << target.name << "\n";
    if (name == nullptr || name != target.name) continue;
    chosen_check = target.check;
    const char* const directory = flag("--prepare=");
    if (directory != nullptr) Prepare(target, directory);
    return directory == nullptr;
  }
  if (flag("--list") != nullptr) return false;
  std::cerr << "fuzz: give --target=NAME; --list shows the names\n";
  std::exit(2);
}

}  // namespace

std::string ScratchPath(std::string_view name) {
  static const Scratch scratch;
  return fs::path(scratch.path) / name;
}

std::string ReadFile(const std::string& path) {
  return (std::ostringstream() << std::ifstream(path, std::ios::binary).rdbuf()).str();
}

void WriteFile(const std::string& path, std::string_view bytes) {
  fs::remove(path);  // some file systems write a truncated file to disk as soon as it is closed
  std::ofstream file(path, std::ios::binary);
  file << bytes << std::flush;
  FILA_INVARIANT(file.good(), path + " can be written");
}

}  // namespace fila::fuzz

extern "C" int LLVMFuzzerInitialize(int* argc, char*** argv) {
  if (!fila::fuzz::Choose({*argv, static_cast<size_t>(*argc)})) std::exit(0);
  return 0;
}

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  fila::fuzz::chosen_check({reinterpret_cast<const char*>(data), size});
  return 0;
}
