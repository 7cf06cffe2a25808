import{a,b}from"./chunk-GSK3M4HC.js";import"./chunk-AA7COU4R.js";export{a as CatchUpBar,b as Earlier};
