import{a,b}from"./chunk-L2TQPNUV.js";import"./chunk-YOWDQRZQ.js";export{a as CatchUpBar,b as Earlier};
