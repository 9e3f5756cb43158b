package fila

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

const fileBytesMax = 4 << 20

var grpcPrefix = regexp.MustCompile(`^(?:dns:///|dns:|ipv4:|ipv6:)(.*:)`)

// parseServers accepts what `fila --server` does.
func parseServers(list string) ([]string, error) {
	servers := strings.FieldsFunc(list, func(r rune) bool { return strings.ContainsRune(",; \t\r\n", r) })
	if len(servers) == 0 {
		return nil, fmt.Errorf("fila: %q names no server: expected host:port", list)
	}
	for i, given := range servers {
		var err error
		if servers[i], err = parseAddress(grpcPrefix.ReplaceAllString(given, "$1")); err != nil {
			return nil, fmt.Errorf("fila: server %q: %w", given, err)
		}
	}
	return servers, nil
}

func parseAddress(text string) (string, error) {
	host, number, formErr := net.SplitHostPort(text)
	port, err := strconv.Atoi(number)
	switch {
	case strings.ContainsAny(host, "/@") || strings.Contains(text, "://"):
		return "", errors.New("expected host:port, not a URL")
	case formErr != nil || strings.HasPrefix(text, "[]"):
		return "", errors.New("expected host:port, with brackets if the host is IPv6, as in [::1]:50051")
	case strings.ContainsFunc(host, func(r rune) bool { return r <= ' ' || r > '~' }):
		return "", errors.New("expected host:port, with the host in ASCII")
	case err != nil || port < 1 || port > 65535:
		return "", errors.New("expected host:port, with a port from 1 to 65535")
	}
	return net.JoinHostPort(cmp.Or(host, "localhost"), strconv.Itoa(port)), nil
}

// readPEMFile accepts any bytes around the blocks, so the encoding matters only if there is none.
func readPEMFile(path string) ([]byte, error) {
	data, err := readFile(path)
	if err != nil || bytes.Contains(data, []byte("-----BEGIN")) {
		return data, err
	}
	return data, checkText(path, data)
}

func checkText(path string, data []byte) error {
	if !utf8.Valid(data) || bytes.IndexByte(data, 0) >= 0 { // UTF-16 without a mark is valid, but has zeros
		return fmt.Errorf("%s: is not UTF-8 text, but perhaps UTF-16 or binary; save it as UTF-8", path)
	}
	return nil
}

// readFile drops UTF-8's byte-order mark. It refuses a large or endless file without reading all of it.
func readFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(file, fileBytesMax+1))
	switch {
	case err != nil:
		return nil, err
	case len(data) > fileBytesMax:
		return nil, fmt.Errorf("%s: is larger than 4MiB", path)
	}
	return bytes.TrimPrefix(data, []byte("\ufeff")), nil
}
