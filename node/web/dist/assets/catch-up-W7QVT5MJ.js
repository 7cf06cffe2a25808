import{a,b}from"./chunk-HTHIFV4Q.js";import"./chunk-YQNVKAGG.js";export{a as CatchUpBar,b as Earlier};
