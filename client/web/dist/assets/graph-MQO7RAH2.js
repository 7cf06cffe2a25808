import{g as a,h as b}from"./chunk-QHKQTUHY.js";import"./chunk-AEUF6UY2.js";export{b as Graph,a as pollMs};
