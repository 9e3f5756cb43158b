// Resolves targets such as nodes:///node1:50051,node2:50052, because Java has no scheme for a list of addresses.
import io.grpc.Attributes;
import io.grpc.EquivalentAddressGroup;
import io.grpc.NameResolver;
import io.grpc.NameResolverProvider;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.ArrayList;
import java.util.List;

final class NodeList extends NameResolverProvider {
  @Override public String getDefaultScheme() { return "nodes"; }
  @Override protected boolean isAvailable() { return true; }
  @Override protected int priority() { return 0; }

  @Override
  public NameResolver newNameResolver(URI target, NameResolver.Args args) {
    if (!getDefaultScheme().equals(target.getScheme())) return null;
    String[] nodes = target.getPath().substring(1).split(",");
    return new NameResolver() {
      private Listener2 listener;

      @Override public String getServiceAuthority() { return nodes[0]; }
      @Override public void shutdown() {}

      @Override
      public void start(Listener2 listener) {
        this.listener = listener;
        refresh();
      }

      // gRPC calls this when a connection has failed, so a node that has moved is found again.
      @Override
      public void refresh() {
        List<EquivalentAddressGroup> addresses = new ArrayList<>();
        for (String node : nodes) {
          URI parts = URI.create("//" + node);
          // With TLS, each node must have a certificate for its own name.
          var name = Attributes.newBuilder().set(EquivalentAddressGroup.ATTR_AUTHORITY_OVERRIDE, node).build();
          addresses.add(new EquivalentAddressGroup(new InetSocketAddress(parts.getHost(), parts.getPort()), name));
        }
        listener.onResult(ResolutionResult.newBuilder().setAddresses(addresses).build());
      }
    };
  }
}
