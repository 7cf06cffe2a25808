import{a,b}from"./chunk-EIYVB2WT.js";import"./chunk-QMKFOSGE.js";export{a as CatchUpBar,b as Earlier};
