package main

import (
	"encoding/json"
	"fmt"
	"log"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
)

// maxBody bounds the bytes of a request.
const maxBody = 64 << 10

// payment is an attempt to charge a customer. The name of its method decides the outcome:
//
//	pm_card, pm_card_declined     at once; the first webhook precedes the answer
//	pm_debit, pm_debit_declined   the answer is "processing", and only a late webhook has the outcome
type payment struct {
	ID       string            `json:"id"`
	Amount   int               `json:"amount"` // in cents
	Method   string            `json:"payment_method"`
	Status   string            `json:"status"` // the outcome
	Metadata map[string]string `json:"metadata"`

	form string // of the request that has created it
}

// The states of a payment.
const succeeded, declined, processing = "succeeded", "requires_payment_method", "processing"

// provider serves the API.
type provider struct {
	authorization string // the header that a request must have
	lose          int    // see the flag
	webhooks      *sender

	mu       sync.Mutex
	payments []*payment          // the oldest first; a payment never changes
	byKey    map[string]*payment // by idempotency key
}

func (p *provider) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /v1/payment_intents", p.create)
	mux.HandleFunc("GET /books", p.report)
	return http.MaxBytesHandler(mux, maxBody)
}

// create makes a payment, or repeats the answer for its idempotency key.
func (p *provider) create(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Authorization") != p.authorization {
		http.Error(w, "wrong API key", http.StatusUnauthorized)
		return
	}
	key := r.Header.Get("Idempotency-Key")
	amount, err := strconv.Atoi(r.PostFormValue("amount"))
	if err != nil || amount < 1 || key == "" {
		http.Error(w, "want a form with an amount, and an Idempotency-Key", http.StatusBadRequest)
		return
	}
	made, isNew := p.record(key, amount, r.PostForm)
	if made.form != r.PostForm.Encode() {
		http.Error(w, "the Idempotency-Key was used with another form", http.StatusBadRequest)
		return
	}
	answer, isDebit := *made, strings.HasPrefix(made.Method, "pm_debit")
	if isNew {
		log.Printf("%s: %d cents by %s: %s", made.ID, amount, made.Method, made.Status)
		p.webhooks.announce(made, !isDebit)
	}
	if rand.IntN(100) < p.lose {
		panic(http.ErrAbortHandler)
	}
	w.Header().Set("Content-Type", "application/json")
	if isDebit {
		answer.Status = processing
	} else if answer.Status == declined {
		w.WriteHeader(http.StatusPaymentRequired)
	}
	_ = json.NewEncoder(w).Encode(answer) // the node repeats the request otherwise
}

// record returns the payment of an idempotency key, and creates it if the key is new.
func (p *provider) record(key string, amount int, form url.Values) (made *payment, isNew bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if made = p.byKey[key]; made != nil {
		return made, false
	}
	made = &payment{
		ID: fmt.Sprintf("pi_%016x", rand.Uint64()), Amount: amount, Method: form.Get("payment_method"),
		Status: declined, Metadata: map[string]string{}, form: form.Encode(),
	}
	if made.Method == "pm_card" || made.Method == "pm_debit" {
		made.Status = succeeded
	}
	for name := range form {
		if inner, ok := strings.CutPrefix(name, "metadata["); ok {
			made.Metadata[strings.TrimSuffix(inner, "]")] = form.Get(name)
		}
	}
	p.payments, p.byKey[key] = append(p.payments, made), made
	return made, true
}

// report lists all payments, and counts the webhooks. A real provider has a dashboard for that.
func (p *provider) report(w http.ResponseWriter, _ *http.Request) {
	p.mu.Lock()
	payments := p.payments
	p.mu.Unlock()
	_ = json.NewEncoder(w).Encode(map[string]any{ // the client reports it
		"payments": payments, "webhooks_due": p.webhooks.due.Load(),
		"webhooks_accepted": p.webhooks.accepted.Load(), "webhooks_failed": p.webhooks.failed.Load(),
	})
}
