// Finds leftovers of a .env file in a setting that is a path. Readers of such files differ: some keep quotes, comments
// or the carriage return of a CRLF, and few expand ~ or a variable. The result is still a valid path, but another one.
//
// Both functions return words that can follow the path, or nothing if it is fine.
#ifndef FILA_COMMON_TEXT_PATH_SETTING_H_
#define FILA_COMMON_TEXT_PATH_SETTING_H_

#include <string>

namespace fila {

// For a file to read. One that exists under such a name is accepted.
std::string FilePathProblem(const std::string& path);

// For a directory that is created if it is missing. Such a name is always refused, because an earlier start may have
// created it by mistake. If it has files, the words say how to keep them.
std::string DirectoryPathProblem(const std::string& path);

}  // namespace fila

#endif  // FILA_COMMON_TEXT_PATH_SETTING_H_
