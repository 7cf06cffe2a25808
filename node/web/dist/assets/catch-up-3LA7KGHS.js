import{a,b}from"./chunk-55MAVLFP.js";import"./chunk-GPZTZPMM.js";export{a as CatchUpBar,b as Earlier};
