// Package fifomap provides a map of bounded size. When the map is full, a new key evicts the oldest key,
// regardless of how often that key was read. So a flood of keys can evict other entries, but cannot use up
// memory.
//
// This package is pure.
package fifomap

import "iter"

// Map holds the most recently added keys, each with a value. It is not safe for concurrent use.
type Map[K comparable, V any] struct {
	values map[K]V
	order  []K // in insertion order; a ring buffer once it is full
	oldest int // an index into order
	max    int
}

// NewMap returns a Map for limit keys, and for at least one key.
func NewMap[K comparable, V any](limit int) *Map[K, V] {
	return &Map[K, V]{values: make(map[K]V), max: max(limit, 1)}
}

// Get returns the value of a key, and whether the key is present.
func (m *Map[K, V]) Get(k K) (V, bool) {
	v, ok := m.values[k]
	return v, ok
}

// Put sets the value of a key. An existing key keeps its age.
func (m *Map[K, V]) Put(k K, v V) {
	if _, there := m.values[k]; !there {
		m.enter(k)
	}
	m.values[k] = v
}

// enter makes room for a new key.
func (m *Map[K, V]) enter(k K) {
	if len(m.order) < m.max {
		m.order = append(m.order, k)
		return
	}
	delete(m.values, m.order[m.oldest])
	m.order[m.oldest] = k
	m.oldest = (m.oldest + 1) % m.max
}

// All returns the keys with their values, the oldest first.
func (m *Map[K, V]) All() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for i := range m.order {
			k := m.order[(m.oldest+i)%len(m.order)]
			if !yield(k, m.values[k]) {
				return
			}
		}
	}
}

// Len returns the number of keys.
func (m *Map[K, V]) Len() int { return len(m.values) }
