import{a,b,c}from"./chunk-QFRDRJJV.js";import"./chunk-C4MJHCIM.js";import"./chunk-MXIQKO6B.js";import"./chunk-FK4PHZOM.js";export{c as CatchUpControls,b as Earlier,a as Missed};
