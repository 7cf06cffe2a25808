import{a,b}from"./chunk-NE4HWTGT.js";import"./chunk-UXOB5IOD.js";export{a as CatchUpBar,b as Earlier};
