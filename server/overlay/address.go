package overlay

import (
	"errors"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

// maxAddressBytes holds the longest DNS name and a port.
const maxAddressBytes = 253 + len(":65535")

// hostName matches DNS names. The last label starts with a letter, or a resolver might read the name as an IP address.
var hostName = regexp.MustCompile(`^([a-z0-9_][a-z0-9_-]*\.)*[a-z][a-z0-9_-]*$`)

var errAddress = errors.New("expected HOST:PORT, with a host name or a unicast IP address")

// ParseAddress returns the canonical form of an address that can be dialed over TCP.
func ParseAddress(address string) (string, error) {
	host, text, err := net.SplitHostPort(strings.ToLower(address))
	port, badPort := strconv.ParseUint(text, 10, 16)
	if err != nil || badPort != nil || port == 0 || len(address) > maxAddressBytes {
		return "", errAddress
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		if ip = ip.Unmap(); ip.Zone() != "" || !ip.IsGlobalUnicast() && reachOfIP(ip) == anywhere {
			return "", errAddress
		}
		return netip.AddrPortFrom(ip, uint16(port)).String(), nil
	}
	if !hostName.MatchString(host) || host == "unix" { // Package transport would take "unix:1" for a socket.
		return "", errAddress
	}
	return net.JoinHostPort(host, strconv.FormatUint(port, 10)), nil
}

// hostOf returns the host in an address.
func hostOf(address string) string {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	return host
}

// ipOf returns the IP address of a host, which is invalid for a name.
func ipOf(host string) netip.Addr {
	ip, _ := netip.ParseAddr(host)
	return ip.Unmap().WithZone("")
}

// A reach says from where an address means the same host.
type reach int

const (
	anywhere reach = iota
	private
	sameLink
	sameHost
)

// sharedSpace is private to a carrier or a VPN (RFC 6598).
var sharedSpace = netip.MustParsePrefix("100.64.0.0/10")

func reachOfIP(ip netip.Addr) reach {
	switch {
	case ip.IsLoopback():
		return sameHost
	case ip.IsLinkLocalUnicast():
		return sameLink
	case ip.IsPrivate() || sharedSpace.Contains(ip):
		return private
	}
	return anywhere
}

func reachOf(host string) reach {
	if host == "localhost" || strings.HasSuffix(host, ".localhost") {
		return sameHost
	}
	return reachOfIP(ipOf(host))
}

// mayTell reports whether a peer at one host is believed, and is told, about a host with a reach. A remote peer must
// not make this node dial services that only this machine, its link or its private network can reach.
func mayTell(source string, r reach) bool {
	return r == anywhere || r == reachOf(source) || r == private && reachOf(source) != anywhere
}

// subnetOf returns the group of hosts that one operator gets cheaply: a /16 of IPv4, a /32 of IPv6, or a domain. In a
// private network, each host is a group of its own.
func subnetOf(host string) string {
	switch ip := ipOf(host); {
	case reachOf(host) == sameHost:
		return "localhost"
	case !ip.IsValid():
		labels := strings.Split(host, ".")
		return strings.Join(labels[max(0, len(labels)-2):], ".")
	case ip.Is4() && ip.IsPrivate():
		return ip.String()
	case ip.Is4():
		return netip.PrefixFrom(ip, 16).Masked().String()
	default:
		return netip.PrefixFrom(ip, 32).Masked().String()
	}
}

// machineOf returns what the addresses of one machine have in common.
func machineOf(host string) string {
	switch ip := ipOf(host); {
	case reachOf(host) == sameHost:
		return "localhost"
	case ip.Is6():
		return netip.PrefixFrom(ip, 64).Masked().String()
	}
	return host
}

// ListenAddress returns where a peer at a host can be dialed if it claims to listen at an address, or "" if nowhere.
// It puts the host in place of a wildcard.
func ListenAddress(claimed, host string) string {
	if own, port, err := net.SplitHostPort(claimed); err == nil && ipOf(own).IsUnspecified() {
		claimed = net.JoinHostPort(host, port)
	}
	address, err := ParseAddress(claimed)
	if err != nil || !mayTell(host, reachOf(hostOf(address))) {
		return ""
	}
	return address
}
