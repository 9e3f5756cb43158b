// The shell creates the file of `>` or `2>`, usually so that everybody can read it.
#ifndef FILA_COMMON_BASE_PRIVATE_STREAM_H_
#define FILA_COMMON_BASE_PRIVATE_STREAM_H_

#include <sys/stat.h>
#include <unistd.h>

namespace fila {

// If `stream` is a regular file, takes all rights of the group and of others from it. A file that was shared on
// purpose, as with a log shipper, stays as it is: it is closed to others, and its group is not this process's own.
inline void MakeStreamPrivate(int stream) {
  struct stat file = {};
  if (fstat(stream, &file) != 0 || !S_ISREG(file.st_mode)) return;
  const bool shared_on_purpose = (file.st_mode & S_IRWXO) == 0 && file.st_gid != getegid();
  if (!shared_on_purpose) fchmod(stream, file.st_mode & S_IRWXU);
}

}  // namespace fila

#endif  // FILA_COMMON_BASE_PRIVATE_STREAM_H_
