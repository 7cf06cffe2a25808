import{a,b}from"./chunk-JJWMRFFK.js";import"./chunk-YQZJV3KV.js";export{a as CatchUpBar,b as Earlier};
