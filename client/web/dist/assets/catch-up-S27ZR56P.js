import{a,b}from"./chunk-5H7KLABB.js";import"./chunk-O3EFNLNY.js";export{a as CatchUpBar,b as Earlier};
