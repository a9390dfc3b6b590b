package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
)

// grpcurlName is the name under which the test binary stands in for the program grpcurl, so that
// the examples of the manual run without it.
const grpcurlName = "grpcurl"

// linkGRPCurl adds the stand-in to a directory of programs.
func linkGRPCurl(dir string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	return os.Symlink(self, filepath.Join(dir, grpcurlName))
}

// grpcurl is the stand-in. It prints an answer or an error as grpcurl does, and returns the exit
// code.
func grpcurl(args []string) int {
	answer, err := unaryCall(args)
	if err != nil {
		s := status.Convert(err)
		fmt.Fprintf(os.Stderr, "ERROR:\n  Code: %s\n  Message: %s\n", s.Code(), s.Message())
		return 1
	}
	fmt.Println(answer)
	return 0
}

// unaryCall makes the call that the arguments of grpcurl describe, and returns the answer in JSON.
func unaryCall(args []string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	flags := flag.NewFlagSet(grpcurlName, flag.ExitOnError)
	isPlain, message := flags.Bool("plaintext", false, "no TLS"), flags.String("d", "{}", "message")
	flags.Func("H", "metadata", func(header string) error {
		name, value, _ := strings.Cut(header, ": ")
		ctx = metadata.AppendToOutgoingContext(ctx, name, value)
		return nil
	})
	if err := flags.Parse(args); err != nil || !*isPlain || flags.NArg() != 2 {
		return "", errors.New("want -plaintext [-H HEADER] [-d MESSAGE] ADDRESS SERVICE/METHOD")
	}
	service, method, _ := strings.Cut(flags.Arg(1), "/")
	s, err := discover(ctx, flags.Arg(0), service)
	if err != nil {
		return "", err
	}
	defer s.conn.Close()
	answer, err := s.invoke(ctx, method, *message)
	if err != nil {
		return "", err
	}
	text, err := protojson.Marshal(answer)
	if err != nil {
		return "", err
	}
	var indented bytes.Buffer
	err = json.Indent(&indented, text, "", "  ") // protojson varies its blanks on purpose
	return indented.String(), err
}
