# With identity.old-device-gone, the leader frees the addresses of replaced devices.
office 10m gone
found n1
pause
join n2 n3
settle
converge
replace
