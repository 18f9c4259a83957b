# With round trips of 150 ms, the usual election would only begin after 1.3 s.
empty
delay 75ms
far n1 n2 n3
found n1
join n2 n3
settle

lead n1
wait 3s
kill n1
replaced 2s
elections 1
newcomer
