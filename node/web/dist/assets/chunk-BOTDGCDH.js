import{k as r,l as o}from"./chunk-3UWEMN6X.js";function t(){return o(r().state).door?.publicUrl??location.origin}export{t as a};
