// Package capacity has the thresholds of memory and disk.
package capacity
