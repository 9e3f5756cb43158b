// How a test holds a node's background job in the middle of its work, through the preloaded library (disk_preload.cc).
//
// A gate is a file next to the node's data directory, with one of these suffixes. While it exists, each thread that
// comes to the gate adds a byte to the file, and waits until the file is removed.
#ifndef FILA_TESTS_CHAOS_JOB_GATE_H_
#define FILA_TESTS_CHAOS_JOB_GATE_H_

namespace fila::chaos {

// These hold a thread that reads a large payload, unless that is the first one in its file.
inline constexpr char kDigestGate[] = ".digest";
inline constexpr char kFileCheckGate[] = ".check";
inline constexpr char kCompactionGate[] = ".compaction";
inline constexpr char kSendGate[] = ".send";  // any other thread: backups, and copies for other nodes
// Holds the thread that writes the store's buffer, before it adds the files.
inline constexpr char kSpillGate[] = ".spill";

}  // namespace fila::chaos

#endif  // FILA_TESTS_CHAOS_JOB_GATE_H_
