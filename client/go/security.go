package fila

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
)

// How long it can take somebody to replace a certificate and its key, one after the other.
const replacingMax = 10 * time.Second

// The variable that lets a token leave this machine without TLS.
const allowInsecureToken = "FILA_CLIENT_ALLOW_INSECURE_TOKEN"

// securityFiles can be replaced while the program runs. An empty path means that there is no such file.
type securityFiles struct {
	ca, cert, key, token string
}

// security has the contents of the files. While a file is unusable, its last good contents stay in use.
type security struct {
	files        securityFiles
	token        fileToken
	changes      atomic.Uint64 // of the certificate
	loopbackOnly bool          // the token must not leave this machine

	mutex         sync.Mutex
	authorities   *x509.CertPool
	pair          *tls.Certificate // the same pointer for as long as the certificate is the same
	unusableSince time.Time        // zero while the certificate and key are usable
}

// openSecurity takes the value of the variable allowInsecureToken as allowed.
func openSecurity(files securityFiles, allowed string) (*security, error) {
	if files.ca == "" && (files.cert != "" || files.key != "") {
		return nil, fmt.Errorf("fila: a client certificate needs TLS: also set TLSCA")
	}
	s := &security{files: files, token: fileToken{path: files.token}}
	if err := cmp.Or(s.readAuthorities(), s.readPair()); err != nil {
		return nil, fmt.Errorf("fila: %w", err)
	}
	if files.token == "" {
		return s, nil
	}
	switch allowed {
	case "true", "1":
	case "false", "0", "":
		s.loopbackOnly = files.ca == ""
	default:
		return nil, fmt.Errorf("fila: %s must be true, 1, false or 0", allowInsecureToken)
	}
	return s, s.token.read()
}

// checkServer returns an error if the token must not go to this address. It looks up no name, because the answer could
// differ when the client connects.
func (s *security) checkServer(address string) error {
	host, _, _ := net.SplitHostPort(address)
	if !s.loopbackOnly || strings.ToLower(host) == "localhost" || net.ParseIP(host).IsLoopback() {
		return nil
	}
	return fmt.Errorf("the token would go to %s in plain text; use TLS (FILA_CLIENT_TLS_CA), "+
		"or set %s=true if the network is already encrypted", address, allowInsecureToken)
}

// dialOptions are for one link. Each handshake stores its certificate in shown.
func (s *security) dialOptions(shown *atomic.Pointer[tls.Certificate]) []grpc.DialOption {
	transport := insecure.NewCredentials()
	if s.files.ca != "" {
		transport = &fileCredentials{credentials.NewTLS(nil), s, shown}
	}
	options := []grpc.DialOption{grpc.WithTransportCredentials(transport)}
	if s.files.token != "" {
		options = append(options, grpc.WithPerRPCCredentials(&s.token))
	}
	return options
}

// version grows whenever the certificate or the token changes.
func (s *security) version() uint64 { return s.changes.Load() + s.token.changes.Load() }

// reading is what reread has found.
type reading struct {
	authorities *x509.CertPool
	pair        *tls.Certificate
	problem     error // why the certificate and key in the files are unusable
	maySettle   bool  // the problem is new, so somebody may be replacing the files right now
}

// reread reads all files again, at once.
func (s *security) reread() reading {
	s.token.readAfter(0)
	s.mutex.Lock()
	defer s.mutex.Unlock()
	_ = s.readAuthorities()
	problem := s.readPair()
	if problem == nil {
		s.unusableSince = time.Time{}
	} else if s.unusableSince.IsZero() {
		s.unusableSince = time.Now()
	}
	return reading{s.authorities, s.pair, problem, time.Since(s.unusableSince) < replacingMax}
}

func (s *security) readAuthorities() error {
	if s.files.ca == "" {
		return nil
	}
	text, err := readPEMFile(s.files.ca)
	if err != nil {
		return err
	}
	authorities := x509.NewCertPool()
	if !authorities.AppendCertsFromPEM(text) {
		return fmt.Errorf("%s: contains no PEM certificate", s.files.ca)
	}
	s.authorities = authorities
	return nil
}

func (s *security) readPair() error {
	if s.files.cert == "" && s.files.key == "" {
		return nil
	}
	cert, certErr := readPEMFile(s.files.cert)
	key, keyErr := readPEMFile(s.files.key)
	pair, pairErr := tls.X509KeyPair(cert, key)
	if err := cmp.Or(certErr, keyErr, pairErr); err != nil {
		return fmt.Errorf("client certificate %q with key %q: %w", s.files.cert, s.files.key, err)
	}
	if s.pair == nil || !slices.EqualFunc(pair.Certificate, s.pair.Certificate, bytes.Equal) {
		s.pair = &pair
		s.changes.Add(1)
	}
	return nil
}

// fileCredentials reads the files again for each new connection.
type fileCredentials struct {
	credentials.TransportCredentials
	security *security
	shown    *atomic.Pointer[tls.Certificate]
}

func (c *fileCredentials) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	files := c.security.reread()
	config := &tls.Config{RootCAs: files.authorities}
	if files.pair != nil {
		config.Certificates = []tls.Certificate{*files.pair}
	}
	c.shown.Store(files.pair)
	return credentials.NewTLS(config).ClientHandshake(ctx, authority, raw)
}

func (c *fileCredentials) Clone() credentials.TransportCredentials {
	return &fileCredentials{c.TransportCredentials.Clone(), c.security, c.shown}
}

// fileToken adds a token to each call. It reads the file again at most once a second, and uses the last token while the
// file can't be read.
type fileToken struct {
	path    string
	changes atomic.Uint64
	mutex   sync.Mutex
	bearer  string
	looked  time.Time
}

func (t *fileToken) read() error {
	if t.path == "" {
		return nil
	}
	t.looked = time.Now()
	text, err := readFile(t.path)
	if err = cmp.Or(err, checkText(t.path, text)); err != nil {
		return fmt.Errorf("fila: %w", err)
	}
	token := strings.TrimSpace(string(text))
	if token == "" || strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return fmt.Errorf("fila: %s: is not a token file: it must contain one line of visible characters", t.path)
	}
	if bearer := "Bearer " + token; bearer != t.bearer {
		t.bearer = bearer
		t.changes.Add(1)
	}
	return nil
}

// readAfter reads the file again if the last reading is this old, and returns the value for a call's metadata.
func (t *fileToken) readAfter(age time.Duration) string {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	if time.Since(t.looked) >= age {
		_ = t.read() // keeps the last token
	}
	return t.bearer
}

// GetRequestMetadata implements credentials.PerRPCCredentials.
func (t *fileToken) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{"authorization": t.readAfter(time.Second)}, nil
}

// RequireTransportSecurity implements credentials.PerRPCCredentials. gRPC's own rule would refuse loopback
// too, so newLink applies checkServer instead.
func (t *fileToken) RequireTransportSecurity() bool { return false }
