// The shell creates the file of `>` or `2>`, usually so that everybody can read it.
#ifndef FILA_COMMON_BASE_PRIVATE_STREAM_H_
#define FILA_COMMON_BASE_PRIVATE_STREAM_H_

#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

namespace fila {

// If `stream` is a regular file, takes all rights of others from it. Those of its group go too, unless it was shared on
// purpose, as with a log shipper: it has an ACL, or its group is not this process's own.
inline void MakeStreamPrivate(int stream) {
  struct stat file = {};
  if (fstat(stream, &file) != 0 || !S_ISREG(file.st_mode)) return;
  const bool shared_on_purpose =
      file.st_gid != getegid() || fgetxattr(stream, "system.posix_acl_access", nullptr, 0) > 0;
  fchmod(stream, file.st_mode & (shared_on_purpose ? S_IRWXU | S_IRWXG : S_IRWXU));
}

}  // namespace fila

#endif  // FILA_COMMON_BASE_PRIVATE_STREAM_H_
