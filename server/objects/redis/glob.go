package redis

// A pattern is one of KEYS and SCAN: * stands for any bytes, ? for one, [ab-d] and [^x] for one of a class, and \ takes
// the meaning away from the next byte. All of it is bytes, not letters.
type pattern []token

// A token stands for one byte, or for any number of them.
type token struct {
	star bool
	any  bool
	not  bool
	from []byte // pairs of the first and the last byte of a range
}

func newPattern(p []byte) (t pattern) {
	for i := 0; i < len(p); i++ {
		switch b := p[i]; {
		case b == '*':
			if len(t) == 0 || !t[len(t)-1].star {
				t = append(t, token{star: true})
			}
		case b == '?':
			t = append(t, token{any: true})
		case b == '[':
			var class token
			class, i = newClass(p, i+1)
			t = append(t, class)
		default:
			if b == '\\' && i+1 < len(p) {
				i++
			}
			t = append(t, token{from: []byte{p[i], p[i]}})
		}
	}
	return t
}

// newClass reads a class from i on, and returns where it ends. Without an end it goes to the end of the pattern.
func newClass(p []byte, i int) (t token, end int) {
	if i < len(p) && p[i] == '^' {
		t.not = true
		i++
	}
	for ; i < len(p) && p[i] != ']'; i++ {
		low, high := p[i], p[i]
		if p[i] == '\\' && i+1 < len(p) {
			i++
			low, high = p[i], p[i]
		} else if i+2 < len(p) && p[i+1] == '-' { // As in Redis, a range may end with ].
			i += 2
			low, high = min(low, p[i]), max(low, p[i])
		}
		t.from = append(t.from, low, high)
	}
	return t, i
}

func (t *token) matches(b byte) bool {
	if t.any {
		return true
	}
	for i := 0; i < len(t.from); i += 2 {
		if t.from[i] <= b && b <= t.from[i+1] {
			return !t.not
		}
	}
	return t.not
}

// matches reports whether the pattern stands for b. Only the last star is tried again, so it takes no longer than the
// product of both lengths.
func (p pattern) matches(b []byte) bool {
	i, j, star, from := 0, 0, -1, 0
	for j < len(b) {
		switch {
		case i < len(p) && p[i].star:
			star, from = i, j
			i++
		case i < len(p) && p[i].matches(b[j]):
			i++
			j++
		case star >= 0:
			from++
			i, j = star+1, from
		default:
			return false
		}
	}
	for i < len(p) && p[i].star {
		i++
	}
	return i == len(p)
}
