# An administrator frees the addresses of replaced devices without a member that is cut off.
office 10m
found n1
pause
join n2 n3
settle
converge
cut n3
replace
mend
settle
