// Parses the command line of `fila` and runs the command.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <ostream>
#include <set>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "client/cli/base/completion.h"
#include "client/cli/base/options.h"
#include "client/cli/base/output.h"
#include "client/cli/base/suggest.h"
#include "client/cpp/cluster/settings.h"
#include "common/base/version.h"

namespace fila::cli {
namespace {

constexpr char kDefaultServer[] = "127.0.0.1:50051";
constexpr char kCommandFooter[] =
    "All commands accept --server, --json, --timeout, --direct, --tls-ca, --tls-cert, --tls-key and --token-file: see "
    "fila --help";

struct Declaration {
  std::string_view command;
  void (*declare)(Command);
};
constexpr auto kDeclarations = std::to_array<Declaration>({
    {"enqueue", DeclareEnqueue},
    {"work", DeclareWork},
    {"status", DeclareStatus},
    {"health", DeclareHealth},
    {"queue", DeclareQueue},
    {"worker", DeclareWorker},
    {"task", DeclareTask},
    {"group", DeclareGroup},
    {"schedule", DeclareSchedule},
    {"dlq", DeclareDlq},
    {"failure", DeclareFailure},
    {"set", DeclareSet},
    {"export", DeclareExport},
    {"apply", DeclareApply},
    {"outbox", DeclareOutbox},
    {"cluster", DeclareCluster},
    {"bench", DeclareBench},
    {"inspect", DeclareInspect},
    {"completion", DeclareCompletion},
});

// The options of all commands, and the values given.
class CommandLine {
 public:
  // Declaring all commands takes milliseconds. So if `first_word` names one, it declares only that.
  explicit CommandLine(std::string_view first_word) {
    app_.require_subcommand(1)->fallthrough();
    app_.set_version_flag("--version", std::string("fila ") + Version());
    const Command fila{&app_, &invocation_};
    fila.Value("--server",
               "nodes to connect to, as host:port,host:port,...; list all, in case one is down; or set FILA_SERVERS",
               [this](const std::string& text) { return AddServers(text, common_.servers); })
        .Repeated()
        .option->default_str(kDefaultServer);
    fila.Flag("--json", common_.format, Format::kJson, "print one JSON object per line");
    fila.Flag("--direct", common_.via, client::Via::kServers,
              "talk only to the nodes in --server, and let them forward calls to the leader");
    const auto file = [&](const char* name, std::string& to, const char* help) {
      fila.Text(name, to, help).Type("FILE");
    };
    file("--tls-ca", security_.tls_ca,
         "use TLS, and trust the authorities in this PEM file; or set FILA_CLIENT_TLS_CA");
    file("--tls-cert", security_.tls_cert, "client certificate, a PEM file; or set FILA_CLIENT_TLS_CERT");
    file("--tls-key", security_.tls_key, "its key, a PEM file; or set FILA_CLIENT_TLS_KEY");
    file("--token-file", security_.token_file,
         "file with the token to send; or set FILA_CLIENT_TOKEN_FILE. FILA_CLIENT_ALLOW_INSECURE_TOKEN=true lets fila "
         "send it without TLS beyond loopback, as within a service mesh");
    fila.Duration("--timeout", common_.timeout, "time limit for one request, including retries", absl::Milliseconds(1),
                  absl::Hours(24));
    const auto named = std::ranges::find(kDeclarations, first_word, &Declaration::command);
    if (named == kDeclarations.end()) {
      DeclareTheRest();
    } else {
      Declare(*named);
    }
  }

  void DeclareTheRest() {
    for (const Declaration& declaration : kDeclarations) Declare(declaration);
  }

  // Throws CLI::ParseError.
  void Parse(const std::vector<std::string>& arguments, const Console& console) {
    app_.parse(MarkValues(app_, arguments));
    if (common_.servers.empty()) {
      const std::string servers = EnvironmentVariable("FILA_SERVERS");
      const std::string problem = AddServers(servers.empty() ? kDefaultServer : servers, common_.servers);
      if (!problem.empty()) throw CLI::ValidationError("FILA_SERVERS", problem);
    }
    if (CallsNodes()) {
      auto security = OpenSecurity(security_);
      if (!security.ok()) throw CLI::ValidationError(std::string(security.status().message()));
      common_.security = *std::move(security);
      const absl::Status safe = client::CheckTokenFor(common_.servers, common_.security);
      if (!safe.ok()) throw CLI::ValidationError(std::string(safe.message()));
    }
    const std::string problem = invocation_.check ? invocation_.check(console) : "";
    if (!problem.empty()) throw CLI::ValidationError(problem);
  }

  // Prints what can take the place of the last word. Throws CLI::ParseError if the words before it are wrong.
  int Complete(const std::vector<std::string>& words, const Console& console) {
    Expected expected = ExpectedAfter(app_, words);
    expected.connection.push_back("status");  // any command that talks to the cluster
    Parse(expected.connection, console);
    return PrintCandidates(expected, common_, console);
  }

  int Execute(Console& console) {
    common_.log = [&console](const std::string& line) {
      // Clear the line first: it may contain a progress bar.
      console.err << absl::StrCat(console.err_is_terminal ? "\r\033[K" : "", "fila: ", Escape(line), "\n")
                  << std::flush;
    };
    common_.on_wait = [this](const std::string& why) { common_.log("waiting: " + why); };
    return invocation_.run(common_, console);
  }
  CLI::App& app() { return app_; }

 private:
  void Declare(const Declaration& declaration) {
    if (!declared_.insert(declaration.command).second) return;
    app_.footer(kCommandFooter);  // subcommands copy it when they are added
    declaration.declare({&app_, &invocation_});
    app_.footer("");
  }

  bool CallsNodes() const {
    const CLI::App& command = *app_.get_subcommands().front();
    const std::string& name = command.get_name();
    return name == "outbox" ? !command.got_subcommand("schema") : name != "inspect" && name != "completion";
  }

  CLI::App app_{"Adds tasks to Fila's queues, works on them, and shows the cluster.", "fila"};
  std::set<std::string_view> declared_;
  Invocation invocation_;
  Common common_;
  client::SecurityFiles security_;
};

}  // namespace

int Run(int argc, const char* const* argv, Console& console) {
  CommandLine line(argc > 1 ? argv[1] : "");
  try {
    if (argc > 1 && argv[1] == kCompleteCommand) return line.Complete({argv + 2, argv + argc}, console);
    line.Parse({argv + 1, argv + argc}, console);
  } catch (const CLI::Success& asked) {  // --help, --version
    return line.app().exit(asked, console.out, console.err);
  } catch (const CLI::ParseError& error) {
    line.DeclareTheRest();  // the advice can name another command
    console.err << "fila: " << Escape(DescribeMistake(line.app(), error)) << std::endl;
    return kExitWrongUse;
  }
  const int code = line.Execute(console);
  if (code != kExitDone) return code;
  const absl::Status written = Write(console.out, "");
  if (written.ok()) return code;
  console.err << "fila: " << written.message() << std::endl;
  return kExitFailed;
}

}  // namespace fila::cli
