import{b as a}from"./chunk-SMGFR7HN.js";import"./chunk-7D3JP4NM.js";import"./chunk-YQNVKAGG.js";export{a as notificationsOf};
