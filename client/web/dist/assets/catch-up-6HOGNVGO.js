import{a,b}from"./chunk-ID4DOOVZ.js";import"./chunk-Z3WYXFVV.js";export{a as CatchUpBar,b as Earlier};
