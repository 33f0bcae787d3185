package evm

import (
	"bytes"
	_ "embed" // for the compiled contract
	"encoding/hex"
	"strings"
	"time"
)

// compiled is the creation code of AlthingOracle in hexadecimal. "make contract" writes it.
//
//go:embed contract/AlthingOracle.bin
var compiled string

// MaxAhead is how far the time of a report may be ahead of the block that takes it.
const MaxAhead = time.Minute

// Deployment returns the data of the transaction that creates a contract. It takes reports up to an age.
func Deployment(epoch uint64, operators []Address, maxAge time.Duration) []byte {
	code, err := hex.DecodeString(strings.TrimSpace(compiled))
	if err != nil {
		panic("evm: the embedded contract is damaged")
	}
	seconds := uint64((maxAge + time.Second - 1) / time.Second)
	return append(code, tuple(uintField(epoch), arrayField(sortedWords(operators)), uintField(seconds))...)
}

// updateType is the struct Update of the contract.
const updateType = "(string,int256,uint8,uint64,uint64,bytes32[],bytes)"

func signaturesField(signatures []Signature) field {
	var b []byte
	for _, s := range signatures {
		b = append(b, s[:]...)
	}
	return bytesField(b)
}

func (u *Update) field() field {
	return field{tail: tuple(bytesField([]byte(u.Feed)), field{word: intWord(u.Value)}, uintField(uint64(u.Decimals)),
		uintField(u.Epoch), uintField(u.Round), arrayField(u.Proof), signaturesField(u.Signatures))}
}

// Encode returns the update as abi.encode does, for a consumer that takes it as bytes.
func (u *Update) Encode() []byte { return tuple(u.field()) }

// Submit returns the call that stores the update.
func (u *Update) Submit() []byte { return call("submit("+updateType+")", u.field()) }

// Read returns the call that pulls the newer of the update and the stored value. See DecodeRead.
func (u *Update) Read() []byte {
	return call("read(string,uint8,"+updateType+")", bytesField([]byte(u.Feed)), uintField(uint64(u.Decimals)),
		u.field())
}

// Rotate returns the call that installs the operators of the next epoch.
func Rotate(epoch uint64, operators []Address, signatures []Signature) []byte {
	return call("rotate(uint64,address[],bytes)", uintField(epoch), arrayField(sortedWords(operators)),
		signaturesField(signatures))
}

// Latest returns the call for the stored value of a feed. See DecodeLatest.
func Latest(feed string, decimals uint8) []byte {
	return call("latest(string,uint8)", bytesField([]byte(feed)), uintField(uint64(decimals)))
}

// Aggregator returns the call for the address of a feed's contract, which is zero before its first update. See
// DecodeAddress.
func Aggregator(feed string, decimals uint8) []byte {
	return call("aggregator(string,uint8)", bytesField([]byte(feed)), uintField(uint64(decimals)))
}

// OperatorEpoch returns the call for the last epoch in which an address was an operator. See DecodeUint.
func OperatorEpoch(operator Address) []byte {
	return call("operatorEpoch(address)", field{word: addressWord(operator)})
}

// Epoch returns the call for the current epoch. See DecodeUint.
func Epoch() []byte { return call("epoch()") }

// MaxAge returns the call for the age in seconds up to which the contract takes reports. See DecodeUint.
func MaxAge() []byte { return call("maxAge()") }

// LatestRoundData returns that call of a feed's contract. See DecodeRoundData.
func LatestRoundData() []byte { return call("latestRoundData()") }

// A Reading is the value that a contract returns for a feed.
type Reading struct {
	Value     int64
	UpdatedAt time.Time
	// Round is that of the report for DecodeLatest, and the number of the update for DecodeRoundData.
	Round uint64
}

func (r *result) time() time.Time { return time.Unix(int64(r.uint()), 0).UTC() }

// DecodeLatest reads the result of Latest. Its Round is 0 before the feed's first update.
func DecodeLatest(b []byte) (Reading, error) {
	r := &result{b: b}
	reading := Reading{r.int(), r.time(), r.uint()}
	return reading, r.err
}

// DecodeRead reads the result of Update.Read, which has no round.
func DecodeRead(b []byte) (Reading, error) {
	r := &result{b: b}
	reading := Reading{Value: r.int(), UpdatedAt: r.time()}
	return reading, r.err
}

// DecodeRoundData reads the result of LatestRoundData.
func DecodeRoundData(b []byte) (Reading, error) {
	r := &result{b: b}
	id, value, _, updatedAt := r.uint(), r.int(), r.time(), r.time()
	return Reading{value, updatedAt, id}, r.err
}

// DecodeUint reads a result that is one number.
func DecodeUint(b []byte) (uint64, error) {
	r := &result{b: b}
	n := r.uint()
	return n, r.err
}

// DecodeAddress reads a result that is one address.
func DecodeAddress(b []byte) (Address, error) {
	r := &result{b: b}
	w := r.next()
	a := Address(w[wordBytes-len(Address{}):])
	r.require(w, addressWord(a))
	return a, r.err
}

// errorNames are the custom errors of the contracts.
var errorNames = strings.Fields(`StaleReport FutureReport ReplayedReport WrongEpoch WrongFeed TooFewSignatures
	MalformedSignature RepeatedSigner UnknownSigner InvalidOperators ValueOutOfRange NoData NotOracle`)

// ErrorName returns the custom error in the data of a revert, such as "StaleReport", or "" for other data.
func ErrorName(data []byte) string {
	for _, name := range errorNames {
		if bytes.Equal(data, Selector(name+"()")) {
			return name
		}
	}
	return ""
}
