package fila

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"math/big"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestAddressesAreThoseOfTheOtherClients(t *testing.T) {
	table, err := os.ReadFile("../../tests/support/addresses.txt")
	rows := regexp.MustCompile(`(?m)^"(.*)" -> (.*)$`).FindAllStringSubmatch(string(table), -1)
	if len(rows) < 20 {
		t.Fatalf("the table has %d rows: %v", len(rows), err)
	}
	for _, row := range rows {
		servers, err := parseServers(strings.ReplaceAll(row[1], "<CR>", "\r"))
		cause, refused := strings.CutPrefix(row[2], "refused ")
		if refused && (err == nil || !strings.Contains(err.Error(), cause)) || !refused && strings.Join(servers, " ") != row[2] {
			t.Errorf("%q: got %q, %v; want %s", row[1], servers, err, row[2])
		}
	}
}

func TestAPEMFileCanHaveAnyBytesAroundItsBlocks(t *testing.T) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	cert, certErr := x509.CreateCertificate(rand.Reader, template, template, public, private)
	key, keyErr := x509.MarshalPKCS8PrivateKey(private)
	if err := errors.Join(err, certErr, keyErr); err != nil {
		t.Fatal(err)
	}
	blocks := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})) +
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	for data, want := range map[string]string{
		"friendlyName: caf\xe9\n" + blocks: "",
		"\xef\xbb\xbf" + blocks:            "",
		"\xff\xfe-\x00-\x00":               "is not UTF-8",
		"plain text":                       "contains no PEM certificate",
	} {
		path := filepath.Join(t.TempDir(), "all.pem")
		if err := os.WriteFile(path, []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := openSecurity(securityFiles{ca: path, cert: path, key: path}, "")
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%.20q: got %v; want %q", data, err, want)
		}
	}
}

func TestATokenFileIsOneLineOfUTF8(t *testing.T) {
	for data, want := range map[string]string{
		"ab\r\n":                            "Bearer ab",
		"\xef\xbb\xbfab\r\n":                "Bearer ab",
		"\xff\xfea\x00b\x00":                "is not UTF-8",
		"a\x00b\x00":                        "is not UTF-8",
		"caf\xe9":                           "is not UTF-8",
		"a\r\nb":                            "one line",
		strings.Repeat("a", fileBytesMax+1): "larger than 4MiB",
	} {
		token := fileToken{path: filepath.Join(t.TempDir(), "token")}
		if err := os.WriteFile(token.path, []byte(data), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := token.read(); token.bearer != want && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%.20q: got %.20q, %v; want %s", data, token.bearer, err, want)
		}
	}
}
