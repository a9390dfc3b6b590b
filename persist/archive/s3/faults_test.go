package s3_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/archive/s3"
)

const endpoint = "http://store.test"

func random(n int) []byte {
	data := make([]byte, n)
	rand.Read(data)
	return data
}

func (w *world) read(b *s3.Bucket, name string) ([]byte, error) {
	r, err := b.Get(w.ctx, name)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

// begin lets the store carry out a request, and sends up to n bytes of the answer. It reports
// whether that was all.
func (w *world) begin(to http.ResponseWriter, r *http.Request, n int) bool {
	answer := httptest.NewRecorder()
	w.store.ServeHTTP(answer, r)
	body := answer.Body.Bytes()
	maps.Copy(to.Header(), answer.Header())
	to.Header().Set("Content-Length", fmt.Sprint(len(body)))
	to.WriteHeader(answer.Code)
	_, _ = to.Write(body[:min(n, len(body))])
	to.(http.Flusher).Flush()
	return n >= len(body)
}

// faults returns the ways in which a request fails for a while.
func (w *world) faults() map[string]func(http.ResponseWriter, *http.Request) bool {
	drain := func(r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }
	return map[string]func(http.ResponseWriter, *http.Request) bool{
		"reset": func(http.ResponseWriter, *http.Request) bool { panic(http.ErrAbortHandler) },
		"cut": func(to http.ResponseWriter, r *http.Request) bool {
			w.begin(to, r, 60)
			return true
		},
		"no answer": func(_ http.ResponseWriter, r *http.Request) bool {
			drain(r)
			<-r.Context().Done()
			return true
		},
		"stall": func(to http.ResponseWriter, r *http.Request) bool {
			if !w.begin(to, r, 60) {
				<-r.Context().Done()
			}
			return true
		},
		"SlowDown": func(to http.ResponseWriter, r *http.Request) bool {
			drain(r)
			return refuse(to, http.StatusServiceUnavailable, "SlowDown")
		},
	}
}

func TestEveryRequestOutlastsAFault(t *testing.T) {
	small, large := random(1000), random(16<<20+1)
	for _, name := range []string{"reset", "cut", "no answer", "stall", "SlowDown"} {
		inWorld(t, func(w *world) {
			b, fault, seen := w.open(endpoint), w.faults()[name], map[string]bool{}
			w.strike(func(to http.ResponseWriter, r *http.Request) bool {
				w.mu.Lock()
				kind := r.Method + r.URL.String()
				isFirst := !seen[kind]
				seen[kind] = true
				w.mu.Unlock()
				return isFirst && fault(to, r)
			})
			for file, want := range map[string][]byte{"small": small, "large": large} {
				check(w.T, b.Put(w.ctx, file, bytes.NewBuffer(want)))
				if got, err := w.read(b, file); err != nil || !bytes.Equal(got, want) {
					w.Errorf("%s: got %d bytes of %s, %v", name, len(got), file, err)
				}
			}
			check(w.T, b.Delete(w.ctx, "large"))
			if got, err := list(w.ctx, b); err != nil || len(got) != 1 || w.retries == 0 {
				w.Errorf("%s: got %v, %v after %d retries", name, got, err, w.retries)
			}
		})
	}
}

func TestLastingFaultIsNoAnswerAndNoEndOfTheFile(t *testing.T) {
	for name, least := range map[string]time.Duration{
		"reset": 30 * time.Second, "no answer": 30 * time.Second, "SlowDown": 2 * time.Minute,
	} {
		inWorld(t, func(w *world) {
			b, faults, began := w.open(endpoint), w.faults(), time.Now()
			check(w.T, b.Put(w.ctx, "file", bytes.NewReader(random(1000))))
			w.strike(faults["cut"])
			r, err := b.Get(w.ctx, "file")
			check(w.T, err)
			defer r.Close()
			w.strike(faults[name])
			_, err = io.ReadAll(r)
			if took := time.Since(began); !errors.Is(err, archive.ErrNoAnswer) || took < least ||
				took > least+20*time.Second || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) {
				w.Errorf("%s: got %v after %v", name, err, took)
			}
		})
	}
}

func TestRefusalIsNotRepeated(t *testing.T) {
	inWorld(t, func(w *world) {
		b := w.open(endpoint)
		if _, err := b.Get(w.ctx, "missing"); !errors.Is(err, fs.ErrNotExist) {
			w.Errorf("got %v", err)
		}
		w.strike(func(to http.ResponseWriter, _ *http.Request) bool {
			return refuse(to, http.StatusForbidden, "AccessDenied")
		})
		if _, err := b.Get(w.ctx, "file"); !errors.Is(err, fs.ErrPermission) || len(w.seen()) != 1 {
			w.Errorf("got %v after %d requests", err, len(w.seen()))
		}
	})
}

func TestDownloadResumesAsLongAsItProgresses(t *testing.T) {
	inWorld(t, func(w *world) {
		b, want := w.open(endpoint), random(6000)
		check(w.T, b.Put(w.ctx, "file", bytes.NewReader(want)))
		w.strike(w.faults()["stall"])
		if got, err := w.read(b, "file"); err != nil || !bytes.Equal(got, want) ||
			len(w.seen()) != len(want)/60 {
			w.Errorf("got %d bytes in %d requests, %v", len(got), len(w.seen()), err)
		}
	})
}

func TestReaderMayPauseForLong(t *testing.T) {
	inWorld(t, func(w *world) {
		b := w.open(endpoint)
		check(w.T, b.Put(w.ctx, "file", bytes.NewReader(random(100_000))))
		r, err := b.Get(w.ctx, "file")
		check(w.T, err)
		defer r.Close()
		<-time.After(time.Hour)
		if _, err := io.ReadAll(r); err != nil || w.retries != 0 {
			w.Errorf("got %v after %d retries", err, w.retries)
		}
	})
}

// TestDownloadHasOneVersion cuts a download, with stores that ignore or lack some headers.
func TestDownloadHasOneVersion(t *testing.T) {
	old := random(1000)
	for _, ignored := range []string{"", "If-Match", "Range", "ETag"} {
		for _, next := range [][]byte{old, random(1000), random(10)} {
			inWorld(t, func(w *world) {
				b := w.open(endpoint)
				w.strike(func(to http.ResponseWriter, r *http.Request) bool {
					if ignored != "ETag" {
						to.Header().Set("ETag", fmt.Sprintf(`"%x"`, old[:8]))
					}
					to.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
					to.Header().Set("Content-Length", "1000")
					_, _ = to.Write(old[:500])
					return true
				})
				r, err := b.Get(w.ctx, "file")
				check(w.T, err)
				defer r.Close()
				w.strike(func(to http.ResponseWriter, r *http.Request) bool {
					r.Header.Del(ignored)
					if ignored != "ETag" {
						to.Header().Set("ETag", fmt.Sprintf(`"%x"`, next[:8]))
					}
					http.ServeContent(to, r, "", time.Now(), bytes.NewReader(next))
					return true
				})
				got, err := io.ReadAll(r)
				if isSame := bytes.Equal(next, old); !bytes.HasPrefix(old, got) ||
					isSame && (err != nil || len(got) != len(old)) ||
					!isSame && !strings.Contains(fmt.Sprint(err), "was replaced") {
					w.Errorf("without %q, unchanged %v: got %d bytes, %v", ignored, isSame, len(got), err)
				}
			})
		}
	}
}

func TestListingGoesOnAfterItsLastPage(t *testing.T) {
	inWorld(t, func(w *world) {
		b, n := w.open(endpoint), 0
		for i := range 10 {
			check(w.T, b.Put(w.ctx, fmt.Sprint(i), strings.NewReader("x")))
		}
		w.strike(func(to http.ResponseWriter, r *http.Request) bool {
			r.URL.RawQuery += "&max-keys=2"
			return r.URL.Query().Has("continuation-token") && refuse(to, 503, "SlowDown")
		})
		if err := b.List(w.ctx, func(string, int64) error { n++; return nil }); err != nil || n != 10 {
			w.Errorf("got %d files, %v", n, err)
		}
	})
}

func TestIncompleteListingIsAnError(t *testing.T) {
	const truncated = "<ListBucketResult><IsTruncated>true</IsTruncated>" +
		"<Contents><Key>a</Key></Contents>"
	for _, body := range []string{
		"", "<html>Sign in</html>", "<Error><Code>InternalError</Code></Error>", truncated,
		truncated + "</ListBucketResult>",
		truncated + "<NextContinuationToken>a</NextContinuationToken></ListBucketResult>",
	} {
		inWorld(t, func(w *world) {
			w.strike(func(to http.ResponseWriter, _ *http.Request) bool {
				fmt.Fprint(to, body)
				return true
			})
			if got, err := list(w.ctx, w.open(endpoint)); err == nil {
				w.Errorf("%q: got %v", body, got)
			}
		})
	}
}

// TestEndpointIsUsedAsGiven has names of Amazon, which the library would replace.
func TestEndpointIsUsedAsGiven(t *testing.T) {
	for _, c := range []struct{ host, region, bucket string }{
		{"s3.eu-west-1.amazonaws.com", "", "backups"},
		{"s3.eu-west-1.amazonaws.com", "", "our.backups"},
		{"s3.eu-west-1.amazonaws.com:8080", "", "backups"},
		{"s3.dualstack.eu-west-1.amazonaws.com", "", "backups"},
		{"s3.dualstack.eu-west-1.amazonaws.com", "", "our.backups"},
		{"s3.xx-new-1.amazonaws.com", "", "backups"},
		{"s3-fips.us-east-2.amazonaws.com", "", "backups"},
		{"s3.amazonaws.com", "eu-west-1", "backups"},
	} {
		inWorld(t, func(w *world) {
			b, err := s3.New(s3.Config{
				Endpoint: "http://" + c.host, Region: c.region, Bucket: c.bucket,
				AccessKey: "key", SecretKey: "secret",
			})
			check(w.T, err)
			w.strike(func(to http.ResponseWriter, _ *http.Request) bool {
				to.WriteHeader(http.StatusNoContent)
				return true
			})
			check(w.T, b.Delete(w.ctx, "file"))
			if got, want := w.seen()[0].Host, c.bucket+"."+c.host; got != want {
				w.Errorf("got %s, want %s", got, want)
			}
		})
	}
}

// TestLargeFileReachesGoogle has the name of that endpoint, for which the library has other rules.
func TestLargeFileReachesGoogle(t *testing.T) {
	inWorld(t, func(w *world) {
		b := w.open("http://storage.googleapis.com")
		for _, size := range []int{1<<20 + 1, 16 << 20, 16<<20 + 1} {
			want := random(size)
			check(w.T, b.Put(w.ctx, "file", bytes.NewBuffer(want)))
			if got, err := w.read(b, "file"); err != nil || !bytes.Equal(got, want) {
				w.Errorf("got %d bytes, %v, want %d", len(got), err, size)
			}
		}
	})
}

func TestFailedUploadLeavesNoParts(t *testing.T) {
	inWorld(t, func(w *world) {
		head := bytes.NewReader(make([]byte, 17<<20))
		cut := io.MultiReader(head, iotest.ErrReader(io.ErrUnexpectedEOF))
		err := w.open(endpoint).Put(w.ctx, "file", cut)
		if last := w.seen()[len(w.seen())-1]; err != io.ErrUnexpectedEOF ||
			last.Method != http.MethodDelete {
			w.Errorf("got %v after %s %s", err, last.Method, last.URL)
		}
	})
}
