import{k as r,l as o}from"./chunk-MXIQKO6B.js";function t(){return o(r().state).door?.publicUrl??location.origin}export{t as a};
