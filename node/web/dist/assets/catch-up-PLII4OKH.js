import{a,b}from"./chunk-RNV7PPKQ.js";import"./chunk-R3TUWWBN.js";export{a as CatchUpBar,b as Earlier};
