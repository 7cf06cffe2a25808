import{a,b}from"./chunk-NTPN3QFQ.js";import"./chunk-IDNEIR6P.js";export{a as CatchUpBar,b as Earlier};
