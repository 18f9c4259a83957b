package main

import (
	"bytes"
	"sync"
	"time"
)

// progressEvery is the interval at which a running part shows how far it has got.
const progressEvery = 10 * time.Second

// lastLine is a writer that keeps the last line that is not empty.
type lastLine struct {
	mu   sync.Mutex
	text string
}

// Write implements io.Writer.
func (l *lastLine) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if text := bytes.TrimSpace(p); len(text) > 0 {
		l.text = string(text[bytes.LastIndexByte(text, '\n')+1:])
	}
	return len(p), nil
}

// String returns the line.
func (l *lastLine) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text
}

// showProgress prints the duration of a part and the last line of its log regularly, until stop is called.
func (s *suite) showProgress(name string, log *lastLine) (stop func()) {
	began := time.Now()
	ended := make(chan struct{})
	var printer sync.WaitGroup
	printer.Go(func() {
		for {
			select {
			case <-ended:
				return
			case <-time.After(progressEvery):
				s.printf("...    %-15s %6s  %.78s\n", name, time.Since(began).Round(time.Second), log)
			}
		}
	})
	return func() {
		close(ended)
		printer.Wait()
	}
}
