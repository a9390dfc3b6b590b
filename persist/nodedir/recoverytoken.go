package nodedir

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// RecoveryTokenName is the file with a token that makes a client an admin of this node. It has one
// line, recovery.TIME.RANDOM, with the Unix time in seconds at which it was written.
const RecoveryTokenName = "recovery-token"

// RecoveryTokenTime is how long a recovery token is valid.
const RecoveryTokenTime = 15 * time.Minute

// maxRecoveryToken is the maximum size of RecoveryTokenName, in bytes.
const maxRecoveryToken = 255

var recoveryToken = quote.Pattern(`^recovery\.(\d{1,12})\.[A-Z2-7]{26,}$`)

// WriteRecoveryToken writes a new token at a Unix time in nanoseconds, and returns its path.
func WriteRecoveryToken(fsys vfs.FS, dir string, now int64) (string, error) {
	return filepath.Join(dir, RecoveryTokenName), RenewRecoveryToken(fsys, dir, rand.Text(), now)
}

// RenewRecoveryToken makes a token valid from a Unix time in nanoseconds on.
func RenewRecoveryToken(fsys vfs.FS, dir, token string, now int64) error {
	line := fmt.Appendf(nil, "recovery.%d.%s\n", now/1e9, RecoverySecret(token))
	return vfs.WriteFile(fsys, filepath.Join(dir, RecoveryTokenName), line)
}

// RecoverySecret returns the part RANDOM of a token, which a renewal keeps.
func RecoverySecret(token string) string { return token[strings.LastIndexByte(token, '.')+1:] }

// ReadRecoveryToken returns the token that is valid at a Unix time in nanoseconds, or an empty
// string if there is none.
func ReadRecoveryToken(fsys vfs.FS, dir string, now int64) (string, error) {
	path := filepath.Join(dir, RecoveryTokenName)
	content, err := vfs.ReadFile(fsys, path, maxRecoveryToken)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	parts := recoveryToken().FindStringSubmatch(strings.TrimSpace(string(content)))
	if parts == nil {
		return "", fmt.Errorf("%s: not a recovery token", path)
	}
	written, _ := strconv.ParseInt(parts[1], 10, 64) // 12 digits fit
	if time.Unix(0, now).Sub(time.Unix(written, 0)).Abs() > RecoveryTokenTime {
		return "", nil
	}
	return parts[0], nil
}
