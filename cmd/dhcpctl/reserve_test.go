package main

import (
	"slices"
	"strings"
	"testing"

	"port67/cmd/dhcpctl/invocation"
	adminv1 "port67/proto/admin/v1"
)

func TestReserve_WhatTheClientIsKnownBy(t *testing.T) {
	const ethernet, made = "00:67:00:00:00:01", "02:67:00:00:00:01"
	for _, tt := range []struct {
		name, client, hardware, by string
		want                       []string // identifiers, or an error
		says                       string
	}{
		{"its hardware", "id:ff0102", ethernet, "hardware", []string{ethernet}, ""},
		{"its hardware, which it made up", "id:ff0102", made, "hardware", []string{made}, "may change; with --by both"},
		{"no identifier to fall back on", "hw:1:" + made, made, "hardware", []string{made}, ""},
		{"both", "id:ff0102", made, "both", []string{made, "id:ff0102"}, ""},
		{"both, without an identifier", "hw:1:" + ethernet, ethernet, "both", []string{ethernet}, ""},
		{"its identifier", "id:ff0102", ethernet, "client-id", []string{"id:ff0102"}, ""},
		{"InfiniBand shows no address", "id:ff0102", "", "hardware", []string{"id:ff0102"}, ""},
		{"another kind of hardware", "hw:32:" + ethernet, ethernet, "hardware", nil, "neither an Ethernet address nor a client identifier"},
		{"no identifier", "hw:1:" + ethernet, ethernet, "client-id", nil, "leave out --by"},
	} {
		var said strings.Builder
		var r adminv1.Reservation
		inv := invocation.New(invocation.Terminal{Err: &said}, version())
		err := identify(inv, &r, &adminv1.Lease{Client: tt.client, HardwareAddress: tt.hardware}, tt.by)
		if err != nil {
			said.WriteString(err.Error())
		}
		if got := identifiersOf(&r); !slices.Equal(got, tt.want) || !strings.Contains(said.String(), tt.says) ||
			(tt.says == "") != (said.Len() == 0) {
			t.Errorf("%s: known by %v, said %q; want %v, %q", tt.name, got, said.String(), tt.want, tt.says)
		}
	}
}

func TestReserve_HostName(t *testing.T) {
	for _, tt := range []struct{ sent, stored, want string }{
		{"printer", "printer", "printer"},
		{"LAB_PC_01", "LAB-PC-01", "LAB-PC-01"},
		{"打印机", "xxx", ""},
		{"xxx", "xxx", "xxx"},
	} {
		l := &adminv1.Lease{Address: "10.67.0.9", Subnet: "10.67.0.0/24", DeviceName: tt.sent, Hostname: tt.stored}
		r, err := reservationOf(l)
		if err != nil || r.GetHostname() != tt.want {
			t.Errorf("%s: got %q, %v, want %q", tt.sent, r.GetHostname(), err, tt.want)
		}
	}
}
