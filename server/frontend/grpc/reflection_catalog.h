// What server reflection shows: the public services and all proto files that they need, but nothing about the traffic
// between nodes.
#ifndef FILA_SERVER_FRONTEND_GRPC_REFLECTION_CATALOG_H_
#define FILA_SERVER_FRONTEND_GRPC_REFLECTION_CATALOG_H_

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "google/protobuf/descriptor.h"

namespace fila::api {

// Immutable after construction, therefore thread-safe.
class ReflectionCatalog {
 public:
  // `services` are the full names of services that are linked in.
  explicit ReflectionCatalog(const std::vector<std::string>& services);

  const std::vector<std::string>& services() const { return services_; }

  // Null if it does not exist or is not public.
  const google::protobuf::FileDescriptor* FileByName(const std::string& name) const;
  const google::protobuf::FileDescriptor* FileBySymbol(const std::string& symbol) const;
  const google::protobuf::FileDescriptor* FileByExtension(const std::string& type, int number) const;
  // Returns false if there is no such public message.
  bool ExtensionNumbers(const std::string& type, std::vector<int>* numbers) const;

  // Returns the serialized FileDescriptorProtos of the file and everything it imports. The file itself comes first.
  static std::vector<std::string> WithImports(const google::protobuf::FileDescriptor* file);

 private:
  void AddFile(const google::protobuf::FileDescriptor* file);
  const google::protobuf::FileDescriptor* IfPublic(const google::protobuf::FileDescriptor* file) const;

  const google::protobuf::DescriptorPool* const pool_;
  std::vector<std::string> services_;
  std::set<const google::protobuf::FileDescriptor*> files_;
};

}  // namespace fila::api

#endif  // FILA_SERVER_FRONTEND_GRPC_REFLECTION_CATALOG_H_
